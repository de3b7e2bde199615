/**
 * Header that identifies the user on whose behalf a broker calls another broker. It is honored only on TLS
 * connections between brokers.
 */
export const ON_BEHALF_OF = 'bellwether-on-behalf-of';
