/** Defines request handlers. A handler validates the body of one message type and returns one reply. */
import type { z } from 'zod';
import type { BellwetherClient } from '../client/types/types.js';
import type { RequestDeadline } from './request-deadline.js';
import type { Request } from './envelope.js';
import type { TopicAutoCreator } from './topic-auto-creator.js';
import { parseBody } from './messages.js';
import type { Reply } from './replies.js';

/** Dependencies and per-request state passed to a handler. */
export interface HandlerContext {
  readonly client: BellwetherClient;
  readonly autoCreator: TopicAutoCreator;
  /** Deadline shared by all SDK calls of this request. */
  readonly deadline: RequestDeadline;
  /** Returns the exact JSON source text of a body field, or undefined if the field is missing. */
  source(field: string): string | undefined;
}

/** Serves one request. Rejects with BridgeError or BellwetherError. */
export type Handler = (request: Request, dependencies: Omit<HandlerContext, 'source'>) => Promise<Reply>;

/** Creates a handler that validates the request body against `schema` and passes the parsed body to `serve`. */
export function handler<Schema extends z.ZodType>(
  schema: Schema,
  serve: (body: z.output<Schema>, context: HandlerContext) => Promise<Reply>,
): Handler {
  return async (request, dependencies) => {
    const body = parseBody(schema, request.body);
    return serve(body, { ...dependencies, source: (field) => request.source(field) });
  };
}
