// Issues and renews the CA and the broker certificate of `--secure`.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import fs from 'node:fs'
import { isIP } from 'node:net'
import path from 'node:path'
import { makeCertificate } from '@streambus/base/certificates'
import { shellWord } from '@streambus/base/format'
import { type SecureFiles, writeSecureFile } from './secure-files.ts'

const DAY_MS = 86_400_000
const PUBLIC_MODE = 0o644
const FIRST_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/
const CERTIFICATES = new RegExp(FIRST_CERTIFICATE, 'g')
const CA_NAME = 'StreamBus CA'
const CA_VALIDITY_DAYS = 3_650
const SERVER_VALIDITY_DAYS = 825
/** A certificate is renewed in the last third of its validity. */
const RENEWAL_FRACTION = 1 / 3
const EXTENSION_DAYS_MIN = 30

/** Returns the names of the files written. */
export function createCa(files: SecureFiles, fromMs: number): string[] {
  const ca = makeCertificate({ commonName: CA_NAME, authority: null, fromMs, days: CA_VALIDITY_DAYS })
  writeSecureFile(files.authorityKey, ca.key)
  writeSecureFile(files.authority, ca.certificate, PUBLIC_MODE)
  return [files.authorityKey, files.authority].map(file => path.basename(file))
}

/**
 * Extends a generated CA if that is due, and returns whether it did. The CA keeps its key, so that clients trust it
 * until their copy expires, and its start, so that a wrong clock does no harm. Appended certificates stay in the file.
 */
export function extendCa(files: SecureFiles, nowMs: number): boolean {
  const ca = certificateIn(files.authority)
  if (!isGeneratedCa(ca) || !isDue(ca, CA_VALIDITY_DAYS, nowMs)) return false
  const fromMs = Date.parse(ca.validFrom)
  const days = CA_VALIDITY_DAYS + (nowMs - fromMs) / DAY_MS
  const { key } = authorityOf(files)
  const { certificate } = makeCertificate({ commonName: CA_NAME, authority: null, key, fromMs, days })
  const text = fs.readFileSync(files.authority, 'utf8').replace(FIRST_CERTIFICATE, certificate.trim())
  writeSecureFile(files.authority, text, PUBLIC_MODE)
  return true
}

/** Keeps the host names and the chain of an existing certificate. Returns the name of the file. */
export function issueBrokerCertificate(
  files: SecureFiles,
  newHosts: readonly string[],
  { fromMs, days = SERVER_VALIDITY_DAYS }: { readonly fromMs: number; readonly days?: number }
): string {
  const hosts = [...new Set([...certificateHosts(files.broker), ...newHosts])]
  const authority = authorityOf(files)
  const commonName = hosts[0] ?? 'broker'
  const serverCert = makeCertificate({ commonName, authority, hosts, fromMs, days })
  const [, ...chain] =
    (fs.existsSync(files.broker) ? fs.readFileSync(files.broker, 'utf8') : '').match(CERTIFICATES) ?? []
  writeSecureFile(files.broker, serverCert.key + serverCert.certificate + chain.map(pem => `${pem}\n`).join(''))
  return path.basename(files.broker)
}

function authorityOf(files: SecureFiles): { readonly certificate: string; readonly key: string } {
  const certificate = fs.readFileSync(files.authority, 'utf8')
  const key = fs.readFileSync(files.authorityKey, 'utf8')
  if (new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key))) return { certificate, key }
  throw new Error(`${files.authorityKey} is not the key of the first certificate in ${files.authority}`)
}

function isGeneratedCa(ca: X509Certificate | null): ca is X509Certificate {
  return ca?.subject === `O=StreamBus\nCN=${CA_NAME}`
}

/** Those of the CA and the broker certificate in `files` that StreamBus has generated, by file. */
export function generatedCertificates(files: SecureFiles): Map<string, X509Certificate> {
  const ca = certificateIn(files.authority)
  const certificate = certificateIn(files.broker)
  const generated = new Map<string, X509Certificate>()
  if (isGeneratedCa(ca)) generated.set(files.authority, ca)
  if (ca !== null && certificate?.subject.startsWith('O=StreamBus\n') === true && certificate.verify(ca.publicKey))
    generated.set(files.broker, certificate)
  return generated
}

/** Throws a message for the operator. Startup does not renew such a certificate, because the clock may be wrong. */
export function throwIfExpired(file: string, { validTo }: X509Certificate, nowMs: number): void {
  if (Date.parse(validTo) >= nowMs) return
  const command = `streambus secure init --renew --dir ${shellWord(path.dirname(file))}`
  const remedy = `If this machine's time, ${new Date(nowMs).toISOString()}, is correct, run \`${command}\``
  throw new Error(`the certificate ${file} expired on ${validTo}. ${remedy}`)
}

export interface Renewal {
  readonly file: string
  /** When the replaced certificate expires. */
  readonly previousExpiry: string
}

/**
 * Renews the certificates that are due, or not valid yet. A new one starts at `trustedMs`, because `wallMs` may be
 * wrong, and never expires sooner than the old one. Throws filesystem errors.
 */
export function renewCertificates(files: SecureFiles, time: { wallMs: number; trustedMs: number }): Renewal[] {
  const ca = certificateIn(files.authority)
  const certificate = generatedCertificates(files).get(files.broker)
  if (ca === null) return []
  const { wallMs } = time
  const trustedMs = Math.min(wallMs, time.trustedMs)
  const renewals: Renewal[] = []
  if (extendCa(files, trustedMs)) renewals.push({ file: files.authority, previousExpiry: ca.validTo })
  if (certificate === undefined) return renewals
  // It was issued while the clock was ahead, unless the clock is now behind even the CA.
  const isEarly = Date.parse(ca.validFrom) < wallMs && wallMs < Date.parse(certificate.validFrom)
  const remainingDays = (Date.parse(certificate.validTo) - trustedMs) / DAY_MS
  // On a rarely used broker, `trustedMs` is months behind, so the wall clock decides when a renewal is due.
  const isWorthwhile = remainingDays < SERVER_VALIDITY_DAYS - EXTENSION_DAYS_MIN
  if (isEarly || (isWorthwhile && isDue(certificate, SERVER_VALIDITY_DAYS, wallMs))) {
    issueBrokerCertificate(files, [], { fromMs: trustedMs, days: Math.max(SERVER_VALIDITY_DAYS, remainingDays) })
    renewals.push({ file: files.broker, previousExpiry: certificate.validTo })
  }
  return renewals
}

function isDue({ validTo }: X509Certificate, validityDays: number, nowMs: number): boolean {
  return Date.parse(validTo) - nowMs < validityDays * DAY_MS * RENEWAL_FRACTION
}

/** The DNS names and IP addresses that a certificate covers. Empty if the file is missing or unreadable. */
export function certificateHosts(file: string): readonly string[] {
  const names = certificateIn(file)?.subjectAltName?.split(', ') ?? []
  return names.flatMap(name => {
    const [, kind, host = ''] = /^(DNS|IP Address):(.+)$/.exec(name) ?? []
    if (kind === undefined) return []
    // Compresses the IPv6 address, which the certificate spells out in full: 0:0:0:0:0:0:0:1.
    return isIP(host) === 6 ? new URL(`http://[${host}]`).hostname.slice(1, -1) : host
  })
}

/** The `hosts` that the certificate does not cover. */
export function hostsWithoutCertificate(file: string, hosts: readonly string[]): readonly string[] {
  const certificate = certificateIn(file)
  if (certificate === null) return []
  return hosts.filter(
    host => (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) === undefined
  )
}

function certificateIn(file: string): X509Certificate | null {
  try {
    return new X509Certificate(fs.readFileSync(file))
  } catch {
    return null
  }
}
