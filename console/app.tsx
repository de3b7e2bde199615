/** Application shell: the navigation bar, the current user and the connection status. */
import { useEffect, useLayoutEffect } from 'preact/hooks';
import { loadSession, logOut, type Session } from './api/call.js';
import { BrokersPage } from './brokers/brokers-page.js';
import { ClusterPage } from './cluster/cluster-page.js';
import { GroupPage } from './groups/group-page.js';
import { GroupsPage } from './groups/groups-page.js';
import { followCluster, leaveCluster, useLive } from './base/live.js';
import { LoginPage } from './login-page.js';
import { Loading, ErrorNotice } from './parts/notices.js';
import { usePolled } from './base/polling.js';
import { urlOf, type Route, useRoute } from './base/router.js';
import { SessionContext } from './base/session.js';
import { TopicPage } from './topics/topic-page.js';
import { TopicsPage } from './topics/topics-page.js';
import { UsersPage } from './users/users-page.js';
import { escapeInvisible } from './base/visible-text.js';

/**
 * Interval between session reloads. The user rarely changes, but a restarted broker may run a different version.
 */
const SESSION_POLL_INTERVAL_MS = 30_000;

const PAGES = {
  '': 'Cluster',
  topics: 'Topics',
  groups: 'Groups',
  brokers: 'Brokers',
  users: 'Users',
} as const;

/** Renders the console. `initialSession` is the session, if it was loaded before the first render. */
export function App({ initialSession }: { readonly initialSession: Session | undefined }) {
  const { data: session, refresh } = usePolled(
    loadSession,
    'session',
    SESSION_POLL_INTERVAL_MS,
    initialSession,
  );
  const route = useRoute();
  const [page = ''] = route.path;
  useEffect(() => {
    document.title = escapeInvisible([...route.path.toReversed(), 'Bellwether'].join(' · '));
  }, [route]);
  const needsToken = session?.needsToken === true && session.user === null;
  // Subscribe to cluster events without waiting for the session to load, because most users are authorized.
  useLayoutEffect(needsToken ? leaveCluster : followCluster, [needsToken]);
  if (needsToken) return <LoginPage onLoggedIn={refresh} />;
  return (
    <>
      <a class="skip" href="#main">
        Skip to content
      </a>
      <header class="frame">
        <a class="brand" href={urlOf([])}>
          <Bell />
          Bellwether
        </a>
        <nav aria-label="Pages">
          {Object.entries(PAGES).map(([name, title]) => (
            <a
              key={name}
              href={urlOf(name === '' ? [] : [name])}
              aria-current={name === page ? 'page' : undefined}
            >
              {title}
            </a>
          ))}
        </nav>
        {session && <SessionInfo session={session} onLoggedOut={refresh} />}
      </header>
      <ConnectionStatus broker={session?.broker} />
      <main id="main" tabIndex={-1}>
        {session === undefined ? (
          <Loading />
        ) : (
          <SessionContext.Provider value={session}>
            <View route={route} />
          </SessionContext.Provider>
        )}
      </main>
    </>
  );
}

function View({ route: { path } }: { readonly route: Route }) {
  const [page = '', name, view] = path;
  if (page === '') return <ClusterPage />;
  if (page === 'topics')
    return name === undefined ? <TopicsPage /> : <TopicPage key={name} topic={name} view={view} />;
  if (page === 'groups') return name === undefined ? <GroupsPage /> : <GroupPage key={name} group={name} />;
  if (page === 'brokers') return <BrokersPage />;
  if (page === 'users') return <UsersPage />;
  return (
    <>
      <h1>Page not found</h1>
      <p>
        <a href={urlOf([])}>Go to the cluster overview</a>
      </p>
    </>
  );
}

/** Shows a warning that the displayed data is stale while the broker that serves the page is unreachable. */
function ConnectionStatus({ broker = 'The broker' }: { readonly broker: string | undefined }) {
  const { state, error } = useLive();
  if (state === 'refused' && error !== undefined) return <ErrorNotice error={error} />;
  return (
    <div class="connection" role="status">
      {state === 'lost' && (
        <p>
          <strong>{broker}, which serves this page, is unreachable.</strong> The data shown may be out of
          date. The page reconnects automatically, or you can open the console of another broker.
        </p>
      )}
    </div>
  );
}

function SessionInfo({
  session,
  onLoggedOut,
}: {
  readonly session: Session;
  readonly onLoggedOut: () => void;
}) {
  const { user, mayManage, broker, version } = session;
  return (
    <p class="who soft">
      {broker} {version}
      {!mayManage && <span title="Start the broker with --console manage to enable changes">read-only</span>}
      {user !== null && <bdi>{user}</bdi>}
      {user !== null && (
        <button type="button" class="plain" onClick={() => void logOut().then(onLoggedOut)}>
          Log out
        </button>
      )}
    </p>
  );
}

function Bell() {
  return (
    <svg viewBox="0 0 32 32" width="22" height="22" aria-hidden="true">
      <path d="M16 3a2 2 0 0 1 2 2v1c5 1 7.5 5 7.5 9.5S26.5 22 28 24H4c1.5-2 2.5-4 2.5-8.5S9 7 14 6V5a2 2 0 0 1 2-2z" />
      <circle cx="16" cy="27" r="2.5" />
    </svg>
  );
}
