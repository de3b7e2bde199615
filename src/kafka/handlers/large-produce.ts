/** Splits a Produce request with many partitions into smaller requests, so that it cannot block the event loop. */

import { PRODUCE } from '../protocol/apis.js';
import type { ValueOf } from '../protocol/schema.js';
import { type Handler, type RequestContext, serve } from './handler.js';
import { produce } from './produce.js';
import { CHUNK_ELEMENTS, flattenPartitions, mapChunks, mapInSlices } from './slices.js';

type Request = ValueOf<typeof PRODUCE.request>;
type Response = ValueOf<typeof PRODUCE.response>;

const handle = produce.handle as Handler<typeof PRODUCE.request, typeof PRODUCE.response>;

export const chunkedProduce = serve(PRODUCE, (request, context) => {
  const elements = request.topics.reduce((sum, { partitions }) => sum + Math.max(1, partitions.length), 0);
  return elements <= CHUNK_ELEMENTS ? handle(request, context) : produceInChunks(request, context);
});

async function produceInChunks(request: Request, context: RequestContext): Promise<Response | undefined> {
  // The next request may write to the same partitions, so it must not start before the last chunk.
  const resume = context.connection.holdRequests();
  const topics = await flattenPartitions(context, request.topics, ({ name }, partition) => ({
    name,
    partitions: [partition],
  }));
  const parts = await mapChunks(context, topics, async (chunk, isLast) => {
    const response = handle({ ...request, topics: chunk }, context);
    if (isLast) resume();
    return response;
  });
  const responses = parts.filter((part) => part !== undefined);
  if (responses.length === 0) return undefined;
  const results: Response['responses'][number]['partitions'][number][] = [];
  for (const part of responses) for (const { partitions } of part.responses) results.push(...partitions);
  const endpoints = new Map(
    responses.flatMap(({ nodeEndpoints = [] }) => nodeEndpoints).map((each) => [each.nodeId, each]),
  );
  let end = 0;
  return {
    responses: await mapInSlices(context, request.topics, ({ name, partitions }) => ({
      name,
      partitions: results.slice(end, (end += partitions.length)),
    })),
    throttleTimeMs: responses.at(-1)?.throttleTimeMs,
    nodeEndpoints: endpoints.size === 0 ? undefined : [...endpoints.values()],
  };
}
