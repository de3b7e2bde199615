/** Serves the console's static files. `npm run build` generates these files from the sources in console/. */

import { readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import type { HttpResponse, HttpRequest } from '../http/http-server.js';

/**
 * Content Security Policy that allows scripts and resources only from this broker, and forbids embedding the page
 * in a frame.
 */
const CONTENT_SECURITY_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
  "frame-ancestors 'none'; base-uri 'none'; form-action 'self'";

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
};

/** Location of dist/console/. The relative path depends on whether this module runs from src/ or from dist/src/. */
const BUILD_DIRECTORY = new URL(
  import.meta.url.endsWith('.ts') ? '../../dist/console/' : '../../console/',
  import.meta.url,
);

/**
 * Serves a path under /console/. Returns the requested file for an asset path. Returns index.html for other paths,
 * to support client-side routing.
 */
export async function servePage(
  { path, headers }: Pick<HttpRequest, 'path' | 'headers'>,
  directory = BUILD_DIRECTORY,
): Promise<HttpResponse> {
  const [, asset] = /^\/console\/assets\/([\w-][\w.-]*)$/.exec(path) ?? [];
  // Treat a path as a file name only if the dot is in the first segment. A dot in a later segment may be part of a
  // topic name.
  if (asset === undefined && /^\/console\/([^/]*\.[^/]*|assets\/.*)$/.test(path)) return notFound(path);
  const file = asset === undefined ? 'index.html' : `assets/${asset}`;
  const gzipped = /\bgzip\b/.test(String(headers['accept-encoding']))
    ? await read(`${file}.gz`, directory)
    : undefined;
  const body = gzipped ?? (await read(file, directory));
  if (body === undefined) return asset === undefined ? notBuilt() : notFound(path);
  return {
    status: 200,
    type: TYPES[extname(file)] ?? 'application/octet-stream',
    headers: {
      'content-security-policy': CONTENT_SECURITY_POLICY,
      'referrer-policy': 'no-referrer',
      vary: 'accept-encoding',
      ...(gzipped !== undefined && { 'content-encoding': 'gzip' }),
      // Asset file names contain a content hash, so they can be cached indefinitely.
      ...(asset !== undefined && { 'cache-control': 'public, max-age=31536000, immutable' }),
    },
    body,
  };
}

function read(file: string, directory: URL): Promise<Buffer | undefined> {
  return readFile(new URL(file, directory)).catch(() => undefined);
}

function notFound(path: string): HttpResponse {
  return { status: 404, body: `${path} was not found; the console is at /console/\n` };
}

function notBuilt(): HttpResponse {
  return { status: 503, body: 'the console has not been built: run "npm run build" and reload this page\n' };
}
