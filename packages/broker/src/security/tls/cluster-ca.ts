// Reads and validates the CA with which brokers sign their certificates for the cluster port.
import { createPrivateKey, type KeyObject } from 'node:crypto'
import type { Disk } from '@streambus/base'
import { type KeyAndCertificate, makeCertificate } from '@streambus/base/certificates'
import { certificatesIn, pemText, readTlsFile, TlsProblem } from './material.ts'

const CERTIFICATE = 'cluster.ssl.ca.location'
const KEY = 'cluster.ssl.ca.key.location'

export interface ClusterCa extends KeyAndCertificate {
  /**
   * The chain up to the root, which OpenSSL needs. Only `certificate` itself may have signed a broker's certificate.
   */
  readonly chain: string
}

/** Throws TlsProblem. */
export function readClusterCa(
  disk: Disk,
  paths: Readonly<Record<typeof CERTIFICATE | typeof KEY, string>>,
  nowMs: number
): ClusterCa {
  const where = `${CERTIFICATE} ${paths[CERTIFICATE]}`
  const certificates = certificatesIn(pemText(readTlsFile(disk, CERTIFICATE, paths[CERTIFICATE])), where)
  const key = pemText(readTlsFile(disk, KEY, paths[KEY]))
  const privateKey = parseKey(key, paths[KEY])
  const certificate = certificates.find(each => each.checkPrivateKey(privateKey))
  if (certificate === undefined) throw new TlsProblem(`${where} has no PEM certificate that belongs to ${KEY}`)
  if (!certificate.ca) throw new TlsProblem(`${where} is not a CA certificate: it needs basicConstraints CA:TRUE`)
  const chain = new Set([certificate])
  for (const link of chain) {
    if (Date.parse(link.validTo) < nowMs) throw new TlsProblem(`${where} expired on ${link.validTo}`)
    const issuer = [link, ...certificates].find(each => link.checkIssued(each))
    if (issuer === undefined) throw new TlsProblem(`${where} is an intermediate CA: append its chain up to the root`)
    chain.add(issuer)
  }
  const authority = {
    certificate: String(certificate),
    key: String(privateKey.export({ type: 'pkcs8', format: 'pem' }))
  }
  try {
    makeCertificate({ commonName: 'trial', authority, fromMs: nowMs, days: 1 })
  } catch (error) {
    throw new TlsProblem(`${where} cannot sign certificates: ${(error as Error).message}`)
  }
  return { ...authority, chain: [...chain].join('') }
}

function parseKey(pem: string, path: string): KeyObject {
  try {
    return createPrivateKey({ key: pem.slice(pem.indexOf('-----BEGIN')), passphrase: '' })
  } catch {
    throw new TlsProblem(`${KEY} ${path} must have an unencrypted private key in PEM`)
  }
}
