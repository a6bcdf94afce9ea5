// The credentials of a secured test broker.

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
