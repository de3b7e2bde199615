/** Serves the console's static files, which `npm run build` generates from console/. */

import { readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import type { Answer, HttpRequest } from '../http/http-server.js';

/**
 * Content Security Policy that allows scripts and resources only from this broker, and forbids embedding the page
 * in a frame.
 */
const POLICY =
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
const BUILT = new URL(
  import.meta.url.endsWith('.ts') ? '../../dist/console/' : '../../console/',
  import.meta.url,
);

/**
 * Serves a path under /console/. An asset path returns that file, and any view's URL returns index.html for
 * client-side routing.
 */
export async function pageAnswer(
  { path, headers }: Pick<HttpRequest, 'path' | 'headers'>,
  folder = BUILT,
): Promise<Answer> {
  const [, asset] = /^\/console\/assets\/([\w-][\w.-]*)$/.exec(path) ?? [];
  // A dot indicates a file name only in the first path segment. In later segments it may be part of a topic name.
  if (asset === undefined && /^\/console\/([^/]*\.[^/]*|assets\/.*)$/.test(path)) return nothing(path);
  const file = asset === undefined ? 'index.html' : `assets/${asset}`;
  const packed = /\bgzip\b/.test(String(headers['accept-encoding']))
    ? await read(`${file}.gz`, folder)
    : undefined;
  const body = packed ?? (await read(file, folder));
  if (body === undefined) return asset === undefined ? notBuilt() : nothing(path);
  return {
    status: 200,
    type: TYPES[extname(file)] ?? 'application/octet-stream',
    headers: {
      'content-security-policy': POLICY,
      'referrer-policy': 'no-referrer',
      vary: 'accept-encoding',
      ...(packed !== undefined && { 'content-encoding': 'gzip' }),
      // Asset file names contain a content hash, so they can be cached indefinitely.
      ...(asset !== undefined && { 'cache-control': 'public, max-age=31536000, immutable' }),
    },
    body,
  };
}

function read(file: string, folder: URL): Promise<Buffer | undefined> {
  return readFile(new URL(file, folder)).catch(() => undefined);
}

function nothing(path: string): Answer {
  return { status: 404, body: `${path} was not found; the console is at /console/\n` };
}

function notBuilt(): Answer {
  return { status: 503, body: 'the console has not been built: run "npm run build" and reload this page\n' };
}
