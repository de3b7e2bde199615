/** Context that provides the current user and the console's access level. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Session } from '../api/call.js';

export const SessionContext = createContext<Session>({
  user: null,
  mayManage: false,
  broker: '',
  version: '',
  needsToken: false,
});

export function useSession(): Session {
  return useContext(SessionContext);
}
