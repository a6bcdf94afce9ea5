// The Kafka version that this broker reports, which tools use to choose their requests.

/** Kafka before 4.0 shows this among its settings, where user interfaces look for a version. */
export const PROTOCOL_VERSION = { name: 'inter.broker.protocol.version', value: '4.0-IV3' } as const
