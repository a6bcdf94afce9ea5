// Definitions of the settings for TLS and authentication.
import { parseJaas } from '../../security/sasl/jaas.ts'
import { mappingProblem } from '../../security/tls/principal-mapping.ts'
import { boolean, int, list, listOf, long, oneOf, password, type Setting, string } from '../setting.ts'

const JAAS_EXAMPLE = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret"'
const STORE_TYPES = ['PEM', 'PKCS12', 'JKS'] as const

/** Kafka's names. Each may be given for one listener alone: `listener.name.internal.ssl.keystore.location`. */
export const TLS_SETTINGS = {
  'ssl.keystore.type': oneOf({
    values: STORE_TYPES,
    default: 'PEM',
    dynamic: 'cluster',
    doc: 'Format of ssl.keystore.location. As in Java, the content of the file decides.'
  }),
  'ssl.keystore.location': string({
    default: '',
    dynamic: 'cluster',
    doc: 'File with the private key and the certificate chain of the broker. A new one is taken within 10 s, without a restart.'
  }),
  'ssl.keystore.password': password({ default: '', dynamic: 'cluster', doc: 'Password of a JKS or PKCS12 keystore.' }),
  'ssl.keystore.certificate.chain': string({
    default: '',
    dynamic: 'cluster',
    doc: 'Certificate chain of the broker: PEM text, or the path of a file that has it.'
  }),
  'ssl.keystore.key': password({
    default: '',
    dynamic: 'cluster',
    doc: 'Private key that goes with ssl.keystore.certificate.chain: PEM text, or the path of a file that has it.'
  }),
  'ssl.key.password': password({
    default: '',
    dynamic: 'cluster',
    doc: 'Password of an encrypted private key. In a JKS keystore the default is ssl.keystore.password.'
  }),
  'ssl.truststore.type': oneOf({
    values: STORE_TYPES,
    default: 'PEM',
    dynamic: 'cluster',
    doc: 'Format of ssl.truststore.location. As in Java, the content of the file decides.'
  }),
  'ssl.truststore.location': string({
    default: '',
    dynamic: 'cluster',
    doc: 'Truststore for client certificates. Each certificate in it is a trust anchor.'
  }),
  'ssl.truststore.password': password({
    default: '',
    dynamic: 'cluster',
    doc: 'Password of a JKS or PKCS12 truststore.'
  }),
  'ssl.truststore.certificates': string({
    default: '',
    dynamic: 'cluster',
    doc: 'The same certificates as PEM text, or the path of a file that has them.'
  }),
  'ssl.client.auth': oneOf({
    values: ['none', 'requested', 'required'],
    default: 'none',
    dynamic: 'cluster',
    doc: 'Whether clients present a certificate, whose subject is their principal. On a SASL_SSL listener it applies only with the listener prefix (KIP-684), and SASL gives the principal.'
  }),
  'ssl.principal.mapping.rules': rules(
    'How the subject of a client certificate becomes a principal: RULE:pattern/replacement/ with L or U behind it for lower or upper case, several with commas between them. Patterns are Java regular expressions. DEFAULT is the whole subject. A certificate that matches no rule is rejected.'
  ),
  'ssl.enabled.protocols': listOf({
    values: ['TLSv1.2', 'TLSv1.3'],
    default: ['TLSv1.2', 'TLSv1.3'],
    dynamic: 'cluster',
    doc: 'Versions of TLS that are served.'
  }),
  'ssl.cipher.suites': list({
    default: [],
    dynamic: 'cluster',
    item: /^[A-Z0-9_-]+$/i,
    allowed: 'a comma-separated list of cipher suites',
    doc: 'Cipher suites that are served, in OpenSSL or IANA names. Empty: all that are sound.'
  })
} as const

/** Kafka's names, for all listeners or for one, as above. */
export const SASL_SETTINGS = {
  'sasl.enabled.mechanisms': listOf({
    values: ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'],
    default: ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
    doc: 'How clients of SASL listeners may prove who they are.'
  }),
  'sasl.jaas.config': jaas(
    `For PLAIN, users beside those with a SCRAM password: ${JAAS_EXAMPLE}. For OAUTHBEARER, the ssl.truststore options for the identity provider.`
  ),
  'connections.max.reauth.ms': long({
    default: 0,
    min: 0,
    doc: 'Clients have to authenticate again after this time. 0: only when their token runs out.'
  }),
  'sasl.server.max.receive.size': int({
    default: 524_288,
    min: 1_024,
    doc: 'Largest request before the authentication.'
  }),
  'connection.failed.authentication.delay.ms': int({
    default: 100,
    min: 0,
    max: 60_000,
    doc: 'How long a client waits for the answer to a wrong password.'
  }),
  'sasl.oauthbearer.jwks.endpoint.url': string({
    default: '',
    pattern: /^$|^file:\/.+|^(https:\/\/[\w.:[\]-]+|http:\/\/(127\.0\.0\.1|localhost|\[::1\])(:\d+)?)([/?].*)?$/,
    allowed: 'an https or file URL, or an http URL of this machine, without credentials',
    redact: text => text.replace(/(\/\/)?[^/].*@/s, '$1(hidden)@').replace(/\?.*/s, '?(hidden)'),
    doc: 'The JWKS with the keys that verify OAUTHBEARER tokens.'
  }),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': long({
    default: 600_000,
    min: 1,
    doc: 'Age at which the JWKS is loaded again. While that fails, the previous keys stay in use.'
  }),
  'sasl.oauthbearer.expected.issuer': string({ default: '', doc: 'Who must have issued a token (iss).' }),
  'sasl.oauthbearer.expected.audience': list({ default: [], doc: 'For whom a token must be (aud): one of these.' }),
  'sasl.oauthbearer.sub.claim.name': string({
    default: 'sub',
    doc: 'The claim of a token that is the name of its user.'
  }),
  'sasl.oauthbearer.clock.skew.seconds': int({
    default: 30,
    min: 0,
    max: 3_600,
    doc: 'By how much the clocks of the broker and the issuer may differ.'
  })
} as const

/** Not Kafka's. */
export const ENTRY_SETTINGS = {
  'scram.users.file': string({
    default: '',
    doc: 'File with the first users, a line each, as for kafka-storage --add-scram. Each line is applied once, and only while the cluster has no users.'
  }),
  'scram.users.merge': boolean({
    default: false,
    doc: 'Whether new lines of scram.users.file are also applied when the cluster has users. Existing users are never changed.'
  }),
  'authentication.timeout.ms': int({
    default: 10_000,
    min: 1_000,
    max: 600_000,
    doc: 'How long a client may take for the TLS handshake and its authentication together.'
  })
} as const

function rules(doc: string): Setting<string> {
  const base = string({ default: 'DEFAULT', dynamic: 'cluster', doc })
  return {
    ...base,
    parse(text) {
      const problem = mappingProblem(text)
      return problem === null ? { value: text.trim() || 'DEFAULT' } : { problem: `DEFAULT or rules: ${problem}` }
    }
  }
}

function jaas(doc: string): Setting<string> {
  return {
    ...password({ default: '', doc }),
    parse(text) {
      const problem = jaasProblem(text, null)
      return problem === null ? { value: text } : { problem }
    }
  }
}

const LOGIN_MODULES = ['PlainLoginModule', 'ScramLoginModule', 'OAuthBearerLoginModule']
/** Options that would decide about clients or about the connection to the identity provider. */
const UNSUPPORTED_OPTION =
  /^unsecuredValidator\w+$|^ssl\.(?!truststore\.(location|password|type|certificates)$)[a-z.]+$/

/** What the value must be instead, without quoting it; null: it is valid. `mechanism`: the prefix that it has. */
export function jaasProblem(text: string, mechanism: string | null): string | null {
  if (text.trim() === '') return null
  const entry = parseJaas(text)
  if ('problem' in entry) return `a JAAS entry: ${entry.problem}`
  const modules = LOGIN_MODULES.filter(name => name.toLowerCase().startsWith(mechanism?.slice(0, 5) ?? ''))
  if (!modules.some(name => entry.module.startsWith('org.apache.kafka.') && entry.module.endsWith(`.${name}`))) {
    return `a JAAS entry of Kafka's ${modules.join(' or ')}`
  }
  const option = [...entry.options.keys()].find(name => UNSUPPORTED_OPTION.test(name))
  return option === undefined ? null : `a JAAS entry without the unsupported option ${option}`
}
