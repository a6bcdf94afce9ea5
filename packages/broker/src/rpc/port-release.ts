// The handshake with which a broker asks another one on its machine to release an unused inter-broker port.

/** The handshake request to release the port. */
export const PORT_WANTED = 'port'
/** The response of a broker that has no peers and was not explicitly configured with that port. */
export const PORT_GIVEN = 'it is free'
