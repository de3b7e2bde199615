/** Extracts the bearer token from a call's `authorization: Bearer TOKEN` header (RFC 6750). */

import type { Metadata } from '@grpc/grpc-js';

/**
 * Returns the call's token, if any. A header without the Bearer prefix is returned unchanged, so authentication
 * rejects it unless it is a known token.
 */
export function bearerToken({ metadata }: { readonly metadata: Metadata }): { readonly token?: string } {
  const [header] = metadata.get('authorization');
  return header === undefined ? {} : { token: String(header).replace(/^Bearer +/i, '') };
}
