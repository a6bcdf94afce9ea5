// Definitions of the settings for TLS and authentication.
import { parseJaas } from '../../security/sasl/jaas.ts'
import { mappingProblem } from '../../security/tls/principal-mapping.ts'
import { boolean, int, list, listOf, long, oneOf, password, type Setting, string } from '../setting.ts'

const JAAS_EXAMPLE = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret"'
const STORE_TYPES = ['PEM', 'PKCS12', 'JKS'] as const

/** Kafka's TLS settings. Each may have a listener prefix: `listener.name.internal.ssl.keystore.location`. */
export const TLS_SETTINGS = {
  'ssl.keystore.type': oneOf({
    values: STORE_TYPES,
    default: 'PEM',
    dynamic: 'cluster',
    doc: "No effect: the format of ssl.keystore.location is detected from the file's content."
  }),
  'ssl.keystore.location': string({
    default: '',
    dynamic: 'cluster',
    doc: "Keystore with the broker's private key and certificate chain. A changed file is reloaded within 10 s, without a restart."
  }),
  'ssl.keystore.password': password({ default: '', dynamic: 'cluster', doc: 'Password of a JKS or PKCS12 keystore.' }),
  'ssl.keystore.certificate.chain': string({
    default: '',
    dynamic: 'cluster',
    doc: "The broker's certificate chain: PEM text, or the path of a PEM file."
  }),
  'ssl.keystore.key': password({
    default: '',
    dynamic: 'cluster',
    doc: 'Private key for ssl.keystore.certificate.chain: PEM text, or the path of a PEM file.'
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
    doc: "Format of ssl.truststore.location. Accepted for compatibility: the format is detected from the file's content."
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
    doc: 'Trusted CA certificates, as an alternative to ssl.truststore.location: PEM text, or the path of a PEM file.'
  }),
  'ssl.client.auth': oneOf({
    values: ['none', 'requested', 'required'],
    default: 'none',
    dynamic: 'cluster',
    doc: 'Whether clients authenticate with a certificate (mTLS), whose subject becomes the principal. On a SASL_SSL listener it applies only with the listener prefix (KIP-684), and SASL determines the principal.'
  }),
  'ssl.principal.mapping.rules': mappingRulesSetting(
    'Comma-separated rules that map the subject of a client certificate to a principal: RULE:pattern/replacement/, optionally followed by L or U for lower or upper case. Patterns are Java regular expressions. DEFAULT is the whole subject. A certificate that matches no rule is rejected.'
  ),
  'ssl.enabled.protocols': listOf({
    values: ['TLSv1.2', 'TLSv1.3'],
    default: ['TLSv1.2', 'TLSv1.3'],
    dynamic: 'cluster',
    doc: 'Enabled TLS versions.'
  }),
  'ssl.cipher.suites': list({
    default: [],
    dynamic: 'cluster',
    item: /^[A-Z0-9_-]+$/i,
    allowed: 'a comma-separated list of cipher suites',
    doc: 'Enabled cipher suites, by OpenSSL or IANA name. Empty: the secure default suites.'
  })
} as const

/** Kafka's SASL settings. Each may have a listener prefix. */
export const SASL_SETTINGS = {
  'sasl.enabled.mechanisms': listOf({
    values: ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'],
    default: ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
    doc: 'SASL mechanisms enabled on SASL listeners.'
  }),
  'sasl.jaas.config': jaasSetting(
    `For PLAIN, users in addition to those with a SCRAM password: ${JAAS_EXAMPLE}. For OAUTHBEARER, the ssl.truststore options for the identity provider.`
  ),
  'connections.max.reauth.ms': long({
    default: 0,
    min: 0,
    doc: 'Maximum session lifetime, after which a client must re-authenticate (KIP-368). 0: only when its token expires.'
  }),
  'sasl.server.max.receive.size': int({
    default: 524_288,
    min: 1_024,
    doc: 'Maximum request size before authentication completes.'
  }),
  'connection.failed.authentication.delay.ms': int({
    default: 100,
    min: 0,
    max: 60_000,
    doc: 'Delay before the broker responds to a failed authentication.'
  }),
  'sasl.oauthbearer.jwks.endpoint.url': string({
    default: '',
    pattern: /^$|^file:\/.+|^(https:\/\/[\w.:[\]-]+|http:\/\/(127\.0\.0\.1|localhost|\[::1\])(:\d+)?)([/?].*)?$/,
    allowed: 'an https or file URL, or an http URL of this machine, without credentials',
    redact: text => text.replace(/(\/\/)?[^/].*@/s, '$1(hidden)@').replace(/\?.*/s, '?(hidden)'),
    doc: 'URL of the JWKS whose keys verify OAUTHBEARER tokens.'
  }),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': long({
    default: 600_000,
    min: 1,
    doc: 'How often the JWKS is refreshed. If a refresh fails, the previous keys stay in use.'
  }),
  'sasl.oauthbearer.expected.issuer': string({ default: '', doc: 'Required issuer (iss claim) of a token.' }),
  'sasl.oauthbearer.expected.audience': list({
    default: [],
    doc: 'Accepted audiences: the aud claim of a token must contain one of them.'
  }),
  'sasl.oauthbearer.sub.claim.name': string({
    default: 'sub',
    doc: 'The token claim that contains the username.'
  }),
  'sasl.oauthbearer.clock.skew.seconds': int({
    default: 30,
    min: 0,
    max: 3_600,
    doc: 'Allowed clock skew between the broker and the token issuer.'
  })
} as const

/** Authentication settings that Kafka does not have. */
export const AUTHENTICATION_SETTINGS = {
  'mirror.credentials.dir': string({
    default: '',
    doc: 'Directory of the client properties files with which mirrors connect to their sources. `mirror create --credentials` names one file, which every broker needs.'
  }),
  'scram.users.file': string({
    default: '',
    doc: 'File with the initial SCRAM users, one per line, in the format of kafka-storage --add-scram. Each line is applied once, and only while the cluster has no users.'
  }),
  'scram.users.merge': boolean({
    default: false,
    doc: 'Whether new lines of scram.users.file are also applied when the cluster has users. Existing users are never changed.'
  }),
  'authentication.timeout.ms': int({
    default: 10_000,
    min: 1_000,
    max: 600_000,
    doc: 'Time limit for a client to complete the TLS handshake and authentication.'
  })
} as const

function mappingRulesSetting(doc: string): Setting<string> {
  const base = string({ default: 'DEFAULT', dynamic: 'cluster', doc })
  return {
    ...base,
    parse(text) {
      const problem = mappingProblem(text)
      return problem === null ? { value: text.trim() || 'DEFAULT' } : { problem: `DEFAULT or rules: ${problem}` }
    }
  }
}

function jaasSetting(doc: string): Setting<string> {
  return {
    ...password({ default: '', doc }),
    parse(text) {
      const problem = jaasProblem(text, null)
      return problem === null ? { value: text } : { problem }
    }
  }
}

const LOGIN_MODULES = ['PlainLoginModule', 'ScramLoginModule', 'OAuthBearerLoginModule']
/** JAAS options that cannot be ignored: they affect token validation or the connection to the identity provider. */
const UNSUPPORTED_OPTION =
  /^unsecuredValidator\w+$|^ssl\.(?!truststore\.(location|password|type|certificates)$)[a-z.]+$/

/**
 * Validates sasl.jaas.config for `mechanism`, which comes from the prefix of the setting's name. Returns null, or an
 * error that never quotes the value.
 */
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
