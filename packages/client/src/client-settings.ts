// Builds connection settings for the common Node Kafka clients.

type Mechanism = 'SCRAM-SHA-512' | 'SCRAM-SHA-256' | 'PLAIN'

/** A user and password. With a CA, as PEM and as a file, the clients use TLS. */
interface Login {
  readonly username: string
  readonly password: string
  readonly mechanism: Mechanism
  readonly ca?: string
  readonly caFile?: string
}

/** SASL settings as a union with one member per mechanism, to match the client libraries' types. */
type Sasl<Name> = Name extends string ? { mechanism: Name; username: string; password: string } : never

export interface ClientSettings<Protocol = 'sasl_ssl'> {
  /** For `new Queue(name, …)` of `streambus/queue`. */
  readonly queue: { bootstrap: string; tls?: { ca: string }; sasl?: Sasl<Mechanism>; waitForBroker?: boolean }
  /** For `new Kafka(…)` of KafkaJS. */
  readonly kafkajs: { brokers: string[]; ssl?: { ca: string }; sasl?: Sasl<Lowercase<Mechanism>> }
  /** For the clients of `@platformatic/kafka`, which also need a `clientId`. */
  readonly platformatic: { bootstrapBrokers: string[]; tls?: { ca: string }; sasl?: Sasl<Mechanism> }
  /** For `@confluentinc/kafka-javascript`, node-rdkafka and kcat. */
  readonly librdkafka: {
    'bootstrap.servers': string
    'security.protocol'?: Protocol
    'ssl.ca.location'?: string
    'sasl.mechanisms'?: string
    'sasl.username'?: string
    'sasl.password'?: string
  }
}

type ProtocolOf<Given> = Given extends { readonly ca: string } ? 'sasl_ssl' : 'sasl_plaintext'

/** @internal */
export function clientSettings<Given extends Login>(
  addresses: readonly string[],
  login: Given | null
): ClientSettings<ProtocolOf<Given>> {
  const queue = { bootstrap: addresses.join(',') }
  const kafkajs = { brokers: [...addresses] }
  const platformatic = { bootstrapBrokers: [...addresses] }
  const librdkafka = { 'bootstrap.servers': addresses.join(',') }
  if (login === null) return { queue, kafkajs, platformatic, librdkafka }
  const { username, password, mechanism, ca, caFile }: Login = login
  const lowerCase = mechanism.toLowerCase() as Lowercase<Mechanism>
  const hasTls = ca !== undefined
  return {
    queue: { ...queue, ...(hasTls && { tls: { ca } }), sasl: { mechanism, username, password } },
    kafkajs: { ...kafkajs, ...(hasTls && { ssl: { ca } }), sasl: { mechanism: lowerCase, username, password } },
    platformatic: { ...platformatic, ...(hasTls && { tls: { ca } }), sasl: { mechanism, username, password } },
    librdkafka: {
      ...librdkafka,
      'security.protocol': (hasTls ? 'sasl_ssl' : 'sasl_plaintext') as ProtocolOf<Given>,
      ...(caFile !== undefined && { 'ssl.ca.location': caFile }),
      'sasl.mechanisms': mechanism,
      'sasl.username': username,
      'sasl.password': password
    }
  }
}
