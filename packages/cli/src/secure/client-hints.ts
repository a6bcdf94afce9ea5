// Connection examples for a secured broker. They reference secret files instead of printing secrets.
import { ADMIN, type SecureFiles } from '@streambus/broker/secure'

/** Where clients reach the broker. */
export interface Reachable {
  /** Null if no listener accepts passwords. */
  readonly bootstrap: string | null
  /** Default: SCRAM-SHA-512. */
  readonly mechanism?: string
  /** Null: the admin port is turned off. */
  readonly consoleUrl: string | null
}

export function clientHints(files: SecureFiles, reachable: Reachable): readonly string[] {
  const { bootstrap, consoleUrl, mechanism = 'SCRAM-SHA-512' } = reachable
  const { authority, password, clientProperties, kcat } = files
  const forBrowsers =
    consoleUrl === null ? [] : [`browser      ${consoleUrl}, as ${ADMIN} with the password in ${password}`]
  if (bootstrap === null) return forBrowsers
  return [
    `streambus    export STREAMBUS_COMMAND_CONFIG=${clientProperties}`,
    `kcat         kcat -b ${bootstrap} -F ${kcat} -L`,
    `Java         kafka-topics.sh --bootstrap-server ${bootstrap} --command-config ${clientProperties} --list`,
    `KafkaJS      ssl: { ca: readFileSync('${authority}') },`,
    `             sasl: { mechanism: '${mechanism.toLowerCase()}', username: '${ADMIN}', password: readFileSync('${password}', 'utf8') }`,
    `confluent-kafka   'security.protocol': 'SASL_SSL', 'ssl.ca.location': '${authority}',`,
    `             'sasl.mechanism': '${mechanism}', 'sasl.username': '${ADMIN}', 'sasl.password': open('${password}').read()`,
    ...forBrowsers
  ]
}
