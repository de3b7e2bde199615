/**
 * Header that identifies the original user when a broker forwards a request to another broker. The header is
 * honored only on inter-broker TLS connections.
 */
export const ON_BEHALF_OF = 'bellwether-on-behalf-of';
