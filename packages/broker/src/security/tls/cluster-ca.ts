// Reads and validates the CA with which brokers sign their certificates for the inter-broker port.
import { createPrivateKey, type KeyObject } from 'node:crypto'
import type { Disk } from '@streambus/base'
import { type KeyAndCertificate, makeCertificate } from '@streambus/base/certificates'
import { certificatesIn, pemText, readTlsFile, TlsProblem } from './material.ts'

const CERT_SETTING = 'cluster.ssl.ca.location'
const KEY_SETTING = 'cluster.ssl.ca.key.location'

export interface ClusterCa extends KeyAndCertificate {
  /**
   * The chain up to the root, which OpenSSL needs. Only `certificate` itself may have signed a broker's certificate.
   */
  readonly chain: string
}

/** Throws TlsProblem. */
export function readClusterCa(
  disk: Disk,
  paths: Readonly<Record<typeof CERT_SETTING | typeof KEY_SETTING, string>>,
  nowMs: number
): ClusterCa {
  const source = `${CERT_SETTING} ${paths[CERT_SETTING]}`
  const certificates = certificatesIn(pemText(readTlsFile(disk, CERT_SETTING, paths[CERT_SETTING])), source)
  const key = pemText(readTlsFile(disk, KEY_SETTING, paths[KEY_SETTING]))
  const privateKey = parseKey(key, paths[KEY_SETTING])
  const certificate = certificates.find(each => each.checkPrivateKey(privateKey))
  if (certificate === undefined) throw new TlsProblem(`${source} has no PEM certificate that belongs to ${KEY_SETTING}`)
  if (!certificate.ca) throw new TlsProblem(`${source} is not a CA certificate: it needs basicConstraints CA:TRUE`)
  const chain = new Set([certificate])
  for (const chainCert of chain) {
    if (Date.parse(chainCert.validTo) < nowMs) throw new TlsProblem(`${source} expired on ${chainCert.validTo}`)
    const issuer = [chainCert, ...certificates].find(each => chainCert.checkIssued(each))
    if (issuer === undefined) throw new TlsProblem(`${source} is an intermediate CA: append its chain up to the root`)
    chain.add(issuer)
  }
  const authority = {
    certificate: String(certificate),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' })
  }
  try {
    makeCertificate({ commonName: 'trial', authority, fromMs: nowMs, days: 1 })
  } catch (error) {
    throw new TlsProblem(`${source} cannot sign certificates: ${(error as Error).message}`)
  }
  return { ...authority, chain: [...chain].join('') }
}

function parseKey(pem: string, path: string): KeyObject {
  try {
    return createPrivateKey({ key: pem.slice(pem.indexOf('-----BEGIN')), passphrase: '' })
  } catch {
    throw new TlsProblem(`${KEY_SETTING} ${path} must have an unencrypted private key in PEM`)
  }
}
