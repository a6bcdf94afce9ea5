// Builds connection settings for the common Node Kafka clients.

/** The credentials that `secure: true` generates. The user is a Kafka super user and an admin API administrator. */
export interface Credentials {
  readonly username: string
  readonly password: string
  readonly mechanism: 'SCRAM-SHA-512' | 'SCRAM-SHA-256' | 'PLAIN'
  /** The CA certificate as PEM, for the Kafka listeners and the admin port. */
  readonly ca: string
  readonly caFile: string
  /** A bearer token for the admin API and the schema registry. */
  readonly adminToken: string
}

/** SASL settings as a union with one member per mechanism, to match the client libraries' types. */
type Sasl<Mechanism> = Mechanism extends string ? { mechanism: Mechanism; username: string; password: string } : never

export interface ClientSettings {
  /** For `new Queue(name, …)` of `streambus/queue`. */
  readonly queue: { bootstrap: string; tls?: { ca: string }; sasl?: Sasl<Credentials['mechanism']> }
  /** For `new Kafka(…)` of KafkaJS. */
  readonly kafkajs: { brokers: string[]; ssl?: { ca: string }; sasl?: Sasl<Lowercase<Credentials['mechanism']>> }
  /** For the clients of `@platformatic/kafka`, which also need a `clientId`. */
  readonly platformatic: { bootstrapBrokers: string[]; tls?: { ca: string }; sasl?: Sasl<Credentials['mechanism']> }
  /** For `@confluentinc/kafka-javascript`, node-rdkafka and kcat. */
  readonly librdkafka: {
    'bootstrap.servers': string
    'security.protocol'?: 'sasl_ssl'
    'ssl.ca.location'?: string
    'sasl.mechanisms'?: string
    'sasl.username'?: string
    'sasl.password'?: string
  }
}

/** @internal */
export function clientSettings(addresses: readonly string[], credentials: Credentials | null): ClientSettings {
  const queue = { bootstrap: addresses.join(',') }
  const kafkajs = { brokers: [...addresses] }
  const platformatic = { bootstrapBrokers: [...addresses] }
  const librdkafka = { 'bootstrap.servers': addresses.join(',') }
  if (credentials === null) return { queue, kafkajs, platformatic, librdkafka }
  const { username, password, mechanism, ca, caFile } = credentials
  const lowerCase = mechanism.toLowerCase() as Lowercase<typeof mechanism>
  return {
    queue: { ...queue, tls: { ca }, sasl: { mechanism, username, password } },
    kafkajs: { ...kafkajs, ssl: { ca }, sasl: { mechanism: lowerCase, username, password } },
    platformatic: { ...platformatic, tls: { ca }, sasl: { mechanism, username, password } },
    librdkafka: {
      ...librdkafka,
      'security.protocol': 'sasl_ssl',
      'ssl.ca.location': caFile,
      'sasl.mechanisms': mechanism,
      'sasl.username': username,
      'sasl.password': password
    }
  }
}
