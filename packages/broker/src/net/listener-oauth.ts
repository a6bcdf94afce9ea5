// Creates the token verifier of a listener with OAUTHBEARER. Loaded only by brokers that have one.
import { fileURLToPath } from 'node:url'
import { type Clock, type Disk, decodeText } from '@streambus/base'
import type { ListenerValues } from '../config/listener-settings.ts'
import { parseJaas } from '../security/sasl/jaas.ts'
import { KeyCache } from '../security/sasl/key-cache.ts'
import type { VerifyToken } from '../security/sasl/oauth-bearer.ts'
import { createTokenVerifier } from '../security/sasl/verify-token.ts'
import { readTlsFile, readTrustAnchors } from '../security/tls/material.ts'
import { httpGet } from './http-get.ts'

const JWKS_URL = 'sasl.oauthbearer.jwks.endpoint.url'

export interface OauthOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** Called when the signing keys cannot be refreshed. */
  readonly onJwksFailure: (error: Error) => void
}

/** Rejects with a message for the operator. */
export async function openTokenVerifier(
  listener: string,
  settings: ListenerValues,
  { disk, clock, onJwksFailure }: OauthOptions
): Promise<VerifyToken> {
  const issuer = settings['sasl.oauthbearer.expected.issuer']
  const audience = settings['sasl.oauthbearer.expected.audience']
  // Without these checks the broker would accept tokens that were issued for another service.
  if (settings[JWKS_URL] === '' || issuer === '' || audience.length === 0) {
    throw new Error(
      `listener ${listener}: OAUTHBEARER needs ${JWKS_URL}, sasl.oauthbearer.expected.issuer and sasl.oauthbearer.expected.audience`
    )
  }
  const url = new URL(settings[JWKS_URL])
  const isFile = url.protocol === 'file:'
  const ca = await providerCa(disk, settings['sasl.jaas.config'])
  const keys = new KeyCache({
    load: async () => (isFile ? decodeText(readTlsFile(disk, JWKS_URL, fileURLToPath(url))) : httpGet(url, ca)),
    refreshMs: settings['sasl.oauthbearer.jwks.endpoint.refresh.ms'],
    clock,
    onFailure: onJwksFailure
  })
  const failure = isFile ? await keys.refresh() : null
  if (failure !== null) throw new Error(`listener ${listener}: ${JWKS_URL} cannot be loaded: ${failure.message}`)
  const nameClaim = settings['sasl.oauthbearer.sub.claim.name']
  const skewSeconds = settings['sasl.oauthbearer.clock.skew.seconds']
  return createTokenVerifier(keys.keyFor, { issuer, audience, nameClaim, skewSeconds })
}

/** As in Kafka, the truststore for the identity provider is given in the options of the JAAS entry. */
async function providerCa(disk: Disk, jaas: string): Promise<readonly string[]> {
  const entry = parseJaas(jaas)
  if ('problem' in entry) return []
  const option = (name: string): string => entry.options.get(`ssl.truststore.${name}`) ?? ''
  const { readKeystore } = await import('@streambus/base/keystore')
  return readTrustAnchors(
    { disk, readKeystore },
    {
      'ssl.truststore.location': option('location'),
      'ssl.truststore.password': option('password'),
      'ssl.truststore.certificates': option('certificates')
    }
  )
}
