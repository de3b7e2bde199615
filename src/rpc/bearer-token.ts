/** Extracts the bearer token from a call's `authorization: Bearer TOKEN` header (RFC 6750). */

import type { Metadata } from '@grpc/grpc-js';

/**
 * Returns the call's bearer token, if any. If the header has no Bearer prefix, the whole header value is treated as
 * the token.
 */
export function bearerToken({ metadata }: { readonly metadata: Metadata }): { readonly token?: string } {
  const [header] = metadata.get('authorization');
  return header === undefined ? {} : { token: String(header).replace(/^Bearer +/i, '') };
}
