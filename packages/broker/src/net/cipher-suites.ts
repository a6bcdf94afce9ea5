// Turns ssl.cipher.suites and ssl.enabled.protocols into Node's TLS options.
import tls from 'node:tls'
import { TlsProblem } from '../security/tls/material.ts'

/** The default TLS 1.3 suites, fastest first on CPUs with AES instructions, which nearly all brokers have. */
const PREFERRED = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256'
/** Java lists it among the cipher suites, but it only signals secure renegotiation. */
const RENEGOTIATION_SIGNAL = 'TLS_EMPTY_RENEGOTIATION_INFO_SCSV'

/** As in Java, a protocol version is served only if the list has a suite for it. Throws TlsProblem. */
export function cipherOptions(
  suites: readonly string[],
  protocols: readonly string[]
): Pick<tls.SecureContextOptions, 'ciphers' | 'minVersion' | 'maxVersion'> {
  const names = suites.filter(suite => suite !== RENEGOTIATION_SIGNAL).map(openSslName)
  const versions = (['TLSv1.2', 'TLSv1.3'] as const)
    .filter(version => protocols.length === 0 || protocols.includes(version))
    .filter(version => suites.length === 0 || names.some(name => name.startsWith('TLS_') === (version === 'TLSv1.3')))
  const [minVersion, maxVersion = minVersion] = versions
  if (minVersion === undefined) throw new TlsProblem('ssl.cipher.suites matches no version in ssl.enabled.protocols')
  const ciphers = suites.length === 0 ? `${PREFERRED}:${tls.DEFAULT_CIPHERS}` : names.join(':')
  return { ciphers, minVersion, maxVersion }
}

/** TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 is ECDHE-RSA-AES256-GCM-SHA384. TLS 1.3 suites have one name only. */
function openSslName(suite: string): string {
  const [, exchange, cipher = ''] = /^(?:TLS|SSL)_(\w+)_WITH_(\w+)$/.exec(suite) ?? []
  const bulk = cipher
    .replace(/^(AES|ARIA|CAMELLIA)_/, '$1')
    .replace('_CBC', '')
    .replace('CCM_8', 'CCM8')
    .replace('POLY1305_SHA256', 'POLY1305')
  const name = exchange === undefined ? suite : (exchange === 'RSA' ? bulk : `${exchange}_${bulk}`).replaceAll('_', '-')
  try {
    tls.createSecureContext({ ciphers: name })
  } catch {
    throw new TlsProblem(`ssl.cipher.suites has ${suite}, which is unknown or not supported: remove it`)
  }
  return name
}
