// Definitions of the settings for access control and the audit log.
import { boolean, int, long, string } from '../setting.ts'

/** Kafka's KRaft and ZooKeeper authorizer classes. Both enable the same authorizer here. */
const AUTHORIZERS =
  /^(|org\.apache\.kafka\.metadata\.authorizer\.StandardAuthorizer|kafka\.security\.authorizer\.AclAuthorizer)$/

/** The authorization settings have Kafka's names and meanings. */
export const ACCESS_SETTINGS = {
  'authorizer.class.name': string({
    default: '',
    pattern: AUTHORIZERS,
    allowed: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer, or empty: custom authorizers are not supported',
    doc: "Enables ACL authorization when set to the class name of Kafka's StandardAuthorizer. Empty: every request is allowed."
  }),
  'super.users': string({
    default: '',
    pattern: /^\s*([^:;]+:[^;]+(;|$)\s*)*$/,
    allowed: 'semicolon-separated principals, such as User:admin;User:ops',
    doc: 'Principals that are allowed every operation regardless of ACLs. Separated by semicolons, because names may contain commas.'
  }),
  'audit.log.path': string({
    default: '',
    doc: 'Path of the audit log, which records failed authentications, denied requests and administrative changes. Empty: no audit log.'
  }),
  'audit.log.allowed': boolean({
    default: false,
    doc: 'Whether the audit log also records allowed operations, each at most once per minute. Requires an authorizer.'
  }),
  'audit.log.max.bytes': long({
    default: 100 * 1024 * 1024,
    min: 1_024,
    doc: 'Size at which the audit log is rotated. The previous file gets the suffix .1.'
  }),
  'audit.log.files.max': int({
    default: 10,
    min: 0,
    max: 1_000,
    doc: 'Number of rotated audit log files to keep.'
  }),
  'allow.everyone.if.no.acl.found': boolean({
    default: false,
    doc: 'Whether every principal may access a resource that has no ACL.'
  })
} as const

export function superUsersOf(text: string): ReadonlySet<string> {
  return new Set(
    text
      .split(';')
      .map(each => each.trim())
      .filter(each => each !== '')
  )
}
