// Realistic security configurations, each with valid and invalid clients and the result that Apache Kafka gives them.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import type { ConnectionOptions } from 'node:tls'
import { pathToFileURL } from 'node:url'
import type { KeyAndCertificate } from '@streambus/base/certificates'
import type { ClientLogin, ClientSecurity } from '@streambus/wire-client'
import type { Client, Configuration } from './configuration.ts'
import type { StoreContent, WriteStore } from './keystores.ts'
import { createRsaCa, IdentityProvider, ISSUER, issue } from './pki.ts'

const SECURITY = 'org.apache.kafka.common.security'
const PLAIN = `${SECURITY}.plain.PlainLoginModule required`
const SCRAM = `${SECURITY}.scram.ScramLoginModule required;`
const OAUTH = `${SECURITY}.oauthbearer.OAuthBearerLoginModule required`
const PASSWORD = 'changeit'
const UNICODE_PASSWORD = 'm²-5µs-nº1'

/** As for `kafka-storage format --add-scram`. */
export const SCRAM_USERS = [
  'SCRAM-SHA-256=[name=alice,password=secret]',
  'SCRAM-SHA-512=[name=alice,password=secret]',
  `SCRAM-SHA-512=[name=bob,password="${UNICODE_PASSWORD}",iterations=8192]`
]

const company = issue('company', null)
const clients = issue('clients', null)
const team = issue('team', clients, { isIntermediate: true })
const expiredCa = issue('expired', null, { days: -0.5 })
const rsa = createRsaCa()
const broker = issue('broker', company)
const alice = issue('alice', clients)
const web = issue('web', company)
const ofTeam = issue('alice', team)
const provider = new IdentityProvider()

/** A client over TLS, optionally with a certificate and with Node's options for versions and ciphers. */
function tls(own: KeyAndCertificate | null = null, options: ConnectionOptions = {}): ClientSecurity {
  const trust = { ca: company.certificate + rsa.certificate, checksHostName: false, checksCertificate: true }
  return { tls: { ...trust, ...(own && { cert: own.certificate, key: own.key }), ...(options as object) }, login: null }
}

function password(mechanism: string, username: string, secret: string, over = tls().tls): ClientSecurity {
  return { tls: over, login: { mechanism, username, password: secret } as ClientLogin }
}

function bearer(claims: object = {}, issuer = provider): ClientSecurity {
  return { tls: null, login: { mechanism: 'OAUTHBEARER', token: issuer.token(claims) } }
}

const MUTUAL: readonly Client[] = [
  ['a trusted certificate', tls(alice), 'super'],
  ['another trusted certificate', tls(issue('bob', clients)), 'ordinary'],
  ["a certificate of the keystore's CA", tls(web), 'rejected'],
  ['an expired certificate', tls(issue('alice', clients, { days: -0.5 })), 'rejected'],
  ['no certificate', tls(), 'rejected']
]

export interface Matrix {
  readonly global: Readonly<Record<string, string>>
  readonly configurations: readonly Configuration[]
  readonly jwksUrls: readonly string[]
  close(): void
}

interface Files {
  text(name: string, content: string): string
  store(role: 'keystore' | 'truststore', content: Omit<StoreContent, 'password'>): Record<string, string>
}

export async function createMatrix(directory: string, writeStore: WriteStore): Promise<Matrix> {
  let count = 0
  const files: Files = {
    text(name, content) {
      writeFileSync(path.join(directory, name), content)
      return path.join(directory, name)
    },
    store(role, content) {
      const location = path.join(directory, `${role}-${++count}.${content.type.toLowerCase()}`)
      writeStore(location, { ...content, password: PASSWORD })
      return {
        [`ssl.${role}.type`]: content.type,
        [`ssl.${role}.location`]: location,
        [`ssl.${role}.password`]: PASSWORD
      }
    }
  }
  const server = https.createServer({ key: web.key, cert: web.certificate }, (_, response) =>
    response.end(provider.jwks)
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const fileUrl = pathToFileURL(files.text('jwks.json', provider.jwks)).href
  const httpsUrl = `https://localhost:${(server.address() as AddressInfo).port}/keys`
  return {
    global: {
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': files.text('broker.pem', broker.key + broker.certificate + company.certificate),
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': files.text('clients.pem', clients.certificate),
      'ssl.client.auth': 'required',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.oauthbearer.jwks.endpoint.url': fileUrl,
      'sasl.oauthbearer.expected.issuer': ISSUER,
      'sasl.oauthbearer.expected.audience': 'general',
      'connection.failed.authentication.delay.ms': '0',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS;User:alice;User:CN=alice,O=StreamBus;User:APP-1.EU;User:xx'
    },
    configurations: [
      ...keystores(files),
      ...truststores(files),
      ...handshakes(),
      ...mappings(),
      ...passwords(),
      ...tokens(files, httpsUrl)
    ],
    jwksUrls: [fileUrl, httpsUrl],
    close: () => void server.close()
  }
}

function ssl(title: string, settings: Configuration['settings'], all: readonly Client[] = MUTUAL): Configuration {
  return { title, protocol: 'SSL', settings, clients: all }
}

function keystores({ store, text }: Files): readonly Configuration[] {
  const entry = { key: broker.key, chain: [broker.certificate, company.certificate] }
  const ofRsa = { key: rsa.key, chain: [rsa.certificate] }
  return [
    ssl('PEM files and global ssl.client.auth', {}),
    ssl('a PKCS12 keystore with its chain', store('keystore', { type: 'PKCS12', ...entry })),
    ssl('a JKS keystore with a key password', {
      ...store('keystore', { type: 'JKS', ...entry, keyPassword: 'another' }),
      'ssl.key.password': 'another'
    }),
    ssl('a JKS keystore with an RSA key', store('keystore', { type: 'JKS', ...ofRsa })),
    ssl('a legacy PKCS12 keystore with an RSA key', store('keystore', { type: 'PKCS12', ...ofRsa, isLegacy: true })),
    ssl('a PKCS12 keystore declared as JKS', {
      ...store('keystore', { type: 'PKCS12', ...entry }),
      'ssl.keystore.type': 'JKS'
    }),
    ssl('a PEM keystore with the key last', {
      'ssl.keystore.location': text('two.pem', `${broker.certificate}\n${broker.key}`)
    })
  ]
}

function truststores({ store, text }: Files): readonly Configuration[] {
  const trusted = [clients.certificate, rsa.certificate]
  const withRsa: readonly Client[] = [...MUTUAL, ['a certificate of the RSA CA', tls(issue('alice', rsa)), 'super']]
  const { 'ssl.truststore.password': _, ...withoutPassword } = store('truststore', { type: 'JKS', trusted })
  const only = (name: string, { certificate }: KeyAndCertificate) => ({
    'ssl.truststore.location': text(name, certificate)
  })
  const chained = { ...ofTeam, certificate: ofTeam.certificate + team.certificate }
  const both = { key: broker.key, chain: [broker.certificate, company.certificate], trusted }
  return [
    ssl('a PKCS12 truststore', store('truststore', { type: 'PKCS12', trusted }), withRsa),
    ssl('a JKS truststore without a password', withoutPassword, withRsa),
    ssl('a truststore that also has a key entry', store('truststore', { type: 'PKCS12', ...both }), withRsa),
    ssl('a root CA as trust anchor', {}, [
      ['a certificate with its intermediate CA', tls(chained), 'super'],
      ['a certificate without its intermediate CA', tls(ofTeam), 'rejected']
    ]),
    ssl('an intermediate CA as trust anchor', only('team.pem', team), [
      ['a certificate of the intermediate CA', tls(ofTeam), 'super'],
      ['a certificate of the root CA', tls(alice), 'rejected']
    ]),
    ssl('a client certificate as trust anchor', only('alice.pem', alice), [
      ['that certificate', tls(alice), 'super'],
      ['another one with the same name and CA', tls(issue('alice', clients)), 'rejected']
    ]),
    ssl('an expired CA as trust anchor', only('expired.pem', expiredCa), [
      ['a valid certificate', tls(issue('alice', expiredCa)), 'super'],
      ['an expired certificate', tls(issue('alice', expiredCa, { days: -0.5 })), 'rejected']
    ])
  ]
}

function handshakes(): readonly Configuration[] {
  const v12 = (ciphers: string): ClientSecurity => tls(alice, { maxVersion: 'TLSv1.2', ciphers })
  const v13 = (ciphers: string): ClientSecurity => tls(alice, { minVersion: 'TLSv1.3', ciphers })
  return [
    ssl('ssl.client.auth=requested', { 'ssl.client.auth': 'requested' }, [
      ['no certificate', tls(), 'super'],
      ['a trusted certificate', tls(issue('bob', clients)), 'ordinary'],
      ['an untrusted certificate', tls(web), 'rejected']
    ]),
    ssl('ssl.client.auth=none', { 'ssl.client.auth': 'none' }, [
      ['an untrusted certificate', tls(web), 'super'],
      ['plaintext', { tls: null, login: null }, 'rejected']
    ]),
    ssl('TLS 1.3 only', { 'ssl.enabled.protocols': 'TLSv1.3' }, [
      ['TLS 1.3', v13('TLS_AES_128_GCM_SHA256'), 'super'],
      ['TLS 1.2', v12('HIGH'), 'rejected']
    ]),
    ssl(
      'IANA cipher names',
      { 'ssl.cipher.suites': 'TLS_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384' },
      [
        ['the TLS 1.2 suite', v12('ECDHE-ECDSA-AES256-GCM-SHA384'), 'super'],
        ['another TLS 1.2 suite', v12('ECDHE-ECDSA-AES128-GCM-SHA256'), 'rejected'],
        ['the TLS 1.3 suite', v13('TLS_AES_256_GCM_SHA384'), 'super'],
        ['another TLS 1.3 suite', v13('TLS_AES_128_GCM_SHA256'), 'rejected']
      ]
    ),
    ssl(
      'TLS 1.2 suites only',
      { 'ssl.cipher.suites': 'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256' },
      [
        ['ChaCha20', v12('ECDHE-ECDSA-CHACHA20-POLY1305'), 'super'],
        ['CBC', v12('ECDHE-ECDSA-AES128-SHA256'), 'super'],
        ['TLS 1.3', v13('TLS_AES_128_GCM_SHA256'), 'rejected']
      ]
    )
  ]
}

function mappings(): readonly Configuration[] {
  const app = tls(issue('app-1.eu', clients))
  const rules = (text: string) => ({ 'ssl.principal.mapping.rules': text })
  return [
    ssl('mapping rules without DEFAULT', rules('RULE:^CN=(a.*e),O=StreamBus$/$1/'), [
      ['a matching subject', tls(alice), 'super'],
      ['another subject', app, 'rejected']
    ]),
    ssl('a Java character class in a mapping rule', rules(String.raw`RULE:^CN=(app[\w-.]+),.*$/$1/U, DEFAULT`), [
      ['a matching subject', app, 'super'],
      ['another subject', tls(issue('bob', clients)), 'ordinary']
    ]),
    ssl(
      'Java flags and groups in a mapping rule',
      rules(String.raw`RULE:(?i)^cn=(?<n>\p{Alpha}++)\Q,o=\E.*\z/${'$'}{n}/L`),
      [
        ['a matching subject', tls(issue('ALICE', clients)), 'super'],
        ['another subject', app, 'rejected']
      ]
    ),
    ssl('an unanchored mapping rule', rules('RULE:.*/x/'), [['any subject, mapped to xx', app, 'super']])
  ]
}

function passwords(): readonly Configuration[] {
  const users = { 'plain.sasl.jaas.config': `${PLAIN} username="broker" password="own" user_alice="secret";` }
  const plain = (name: string, secret: string, own: KeyAndCertificate | null = null) =>
    password('PLAIN', name, secret, tls(own).tls)
  const jaas = String.raw`${PLAIN} user_alice='a;"b' /* user_former="x" */ "user_ann@example.com" = "t\tab\\" user_bob="${UNICODE_PASSWORD}"; // user_late="x"`
  const sasl = (title: string, settings: Configuration['settings'], all: readonly Client[]): Configuration => ({
    ...ssl(title, settings, all),
    protocol: 'SASL_SSL'
  })
  return [
    sasl('PLAIN beside a global ssl.client.auth', users, [
      ['a password and no certificate', plain('alice', 'secret'), 'super'],
      ['a wrong password', plain('alice', 'wrong'), 'rejected'],
      ["the broker's own login", plain('broker', 'own'), 'rejected'],
      ['a certificate and no password', tls(alice), 'rejected'],
      ['a mechanism that is not enabled', password('SCRAM-SHA-256', 'alice', 'secret'), 'rejected']
    ]),
    sasl(
      'PLAIN with client certificates',
      { ...users, 'ssl.client.auth': 'required', 'ssl.principal.mapping.rules': 'RULE:^none$/x/' },
      [
        ['a password and a certificate', plain('alice', 'secret', issue('bob', clients)), 'super'],
        ['a password and no certificate', plain('alice', 'secret'), 'rejected']
      ]
    ),
    sasl('JAAS comments, quotes and escapes', { 'plain.sasl.jaas.config': jaas }, [
      ['single quotes', plain('alice', 'a;"b'), 'super'],
      ['a quoted name and escapes', plain('ann@example.com', 't\tab\\'), 'ordinary'],
      ['a password outside ASCII', plain('bob', UNICODE_PASSWORD), 'ordinary'],
      ['a user in a block comment', plain('former', 'x'), 'rejected'],
      ['a user in a line comment', plain('late', 'x'), 'rejected']
    ]),
    sasl(
      'SCRAM-SHA-512 only',
      { 'sasl.enabled.mechanisms': 'SCRAM-SHA-512', 'scram-sha-512.sasl.jaas.config': SCRAM },
      [
        ['the password', password('SCRAM-SHA-512', 'alice', 'secret'), 'super'],
        ['a password outside ASCII', password('SCRAM-SHA-512', 'bob', UNICODE_PASSWORD), 'ordinary'],
        ['its NFKC form', password('SCRAM-SHA-512', 'bob', UNICODE_PASSWORD.normalize('NFKC')), 'rejected'],
        ['an unknown user', password('SCRAM-SHA-512', 'eve', 'secret'), 'rejected'],
        ['SCRAM-SHA-256', password('SCRAM-SHA-256', 'alice', 'secret'), 'rejected']
      ]
    )
  ]
}

function tokens({ store }: Files, httpsUrl: string): readonly Configuration[] {
  const oauth = (title: string, settings: Configuration['settings'], all: readonly Client[]): Configuration => ({
    title,
    protocol: 'SASL_PLAINTEXT',
    settings: {
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'oauthbearer.sasl.jaas.config': `${OAUTH};`,
      'oauthbearer.sasl.server.callback.handler.class': `${SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler`,
      ...settings
    },
    clients: all
  })
  const truststore = Object.entries(store('truststore', { type: 'JKS', trusted: [company.certificate] }))
  const options = truststore.map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(' ')
  const expiredAt = Math.floor(Date.now() / 1000) - 600
  return [
    oauth('OAUTHBEARER with a JWKS file', {}, [
      ['a valid token', bearer(), 'super'],
      ['another audience', bearer({ aud: 'other' }), 'rejected'],
      ['another issuer', bearer({ iss: 'https://other.example' }), 'rejected'],
      ['an expired token', bearer({ iat: expiredAt - 60, exp: expiredAt }), 'rejected'],
      ['another key', bearer({}, new IdentityProvider()), 'rejected']
    ]),
    oauth('an audience with the mechanism prefix', { 'oauthbearer.sasl.oauthbearer.expected.audience': 'own,spare' }, [
      ['its audience', bearer({ aud: ['x', 'own'] }), 'super'],
      ['the global audience', bearer(), 'rejected']
    ]),
    oauth('a subject claim with the listener prefix', { 'sasl.oauthbearer.sub.claim.name': 'client_id' }, [
      ['a token with the claim', bearer({ client_id: 'bob' }), 'ordinary'],
      ['a token without it', bearer(), 'rejected']
    ]),
    oauth(
      'a JWKS behind a private CA',
      {
        'oauthbearer.sasl.oauthbearer.jwks.endpoint.url': httpsUrl,
        'oauthbearer.sasl.jaas.config': `${OAUTH} unsecuredLoginStringClaim_sub="broker" ${options};`
      },
      [
        ['a valid token', bearer(), 'super'],
        ['another key', bearer({}, new IdentityProvider()), 'rejected']
      ]
    )
  ]
}
