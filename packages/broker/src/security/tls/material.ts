// Reads keys and certificates from the settings and the files that they name, and explains what is wrong with them.
import { X509Certificate } from 'node:crypto'
import { type Disk, DiskError, readWhole } from '@streambus/base'
import type { Keystore } from '@streambus/base/keystore'

/** Kafka's settings, for one listener. */
export interface TlsSettings {
  readonly 'ssl.keystore.location': string
  readonly 'ssl.keystore.password': string
  readonly 'ssl.keystore.certificate.chain': string
  readonly 'ssl.keystore.key': string
  readonly 'ssl.key.password': string
  readonly 'ssl.truststore.location': string
  readonly 'ssl.truststore.password': string
  readonly 'ssl.truststore.certificates': string
}

/** The options for `tls.createSecureContext`. */
export interface TlsMaterial {
  readonly cert: string
  readonly key: string
  readonly passphrase?: string
  /** The CAs that are trusted to sign client certificates. */
  readonly ca?: readonly string[]
}

export type TrustSettings = Pick<TlsSettings, Extract<keyof TlsSettings, `ssl.truststore.${string}`>>

/** Where key material comes from. */
export interface TlsSources {
  readonly disk: Disk
  /** Opens a JKS or PKCS12 file. Throws KeystoreError. */
  readonly readKeystore: (bytes: Buffer, password: string) => Keystore
}

/** A TLS configuration error for the operator. Its message never contains a key or a password. */
export class TlsProblem extends Error {
  override readonly name = 'TlsProblem'
}

const FILE_BYTES_MAX = 4 * 1024 * 1024
const DER_SEQUENCE = 0x30
const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([\s\S]*?)-----END \1-----/g

/** Throws TlsProblem. Detects a file's format from its content, because Java tolerates a wrong `ssl.keystore.type`. */
export function readMaterial(sources: TlsSources, settings: TlsSettings): TlsMaterial {
  const { disk } = sources
  const ca = readTrustAnchors(sources, settings)
  const caOptions = ca.length === 0 ? {} : { ca }
  const location = settings['ssl.keystore.location']
  const chain = settings['ssl.keystore.certificate.chain']
  if (location === '' && chain === '') {
    throw new TlsProblem(
      'there is no certificate: set ssl.keystore.location to a JKS, PKCS12 or PEM file with the private key and the certificate chain, or start with --secure, which generates them'
    )
  }
  if (chain === '' && settings['ssl.keystore.key'] !== '') {
    throw new TlsProblem('ssl.keystore.key needs ssl.keystore.certificate.chain')
  }
  if (chain !== '') {
    const cert = pemOf(disk, 'ssl.keystore.certificate.chain', chain)
    const key = pemOf(disk, 'ssl.keystore.key', settings['ssl.keystore.key'])
    return { ...caOptions, ...keyPair({ cert, key, where: 'ssl.keystore.key' }, settings['ssl.key.password']) }
  }
  const bytes = readTlsFile(disk, 'ssl.keystore.location', location)
  if (!isPem(bytes)) {
    const { 'ssl.keystore.password': storePassword, 'ssl.key.password': keyPassword } = settings
    const entry = withKeystoreErrors(`ssl.keystore.location ${location}`, () =>
      // Without a store password, open PKCS12 with the key password. JKS opens with an empty password.
      sources
        .readKeystore(bytes, storePassword || (bytes[0] === DER_SEQUENCE ? keyPassword : ''))
        .keyEntry(keyPassword || storePassword)
    )
    if (entry === null) throw new TlsProblem(`ssl.keystore.location ${location} has no private key entry`)
    return { ...caOptions, cert: entry.chain.join(''), key: entry.key }
  }
  const text = pemText(bytes)
  return { ...caOptions, ...keyPair({ cert: text, key: text, where: location }, settings['ssl.key.password']) }
}

/** The certificates of a PEM text, in its order. Throws TlsProblem. */
export function certificatesIn(pem: string, source: string): readonly X509Certificate[] {
  return pemBlocks(pem, type => type.endsWith('CERTIFICATE')).map(block => {
    try {
      return new X509Certificate(block)
    } catch {
      throw new TlsProblem(`${source} has a certificate that cannot be read`)
    }
  })
}

function keyPair(
  { cert, key, where }: { readonly cert: string; readonly key: string; readonly where: string },
  passphrase: string
): TlsMaterial {
  const certificates = pemBlocks(cert, type => type.endsWith('CERTIFICATE'))
  const keys = pemBlocks(key, type => type.endsWith('PRIVATE KEY'))
  if (certificates.length === 0) throw new TlsProblem(`${where} has no certificate ("-----BEGIN CERTIFICATE-----")`)
  if (keys[0] === undefined) {
    throw new TlsProblem(
      `${where} has no private key ("-----BEGIN PRIVATE KEY-----"): put it into the same file, or set ssl.keystore.certificate.chain and ssl.keystore.key to one file each`
    )
  }
  return { cert: certificates.join(''), key: keys[0], ...(passphrase === '' ? {} : { passphrase }) }
}

/** The certificates to trust, as PEM; none when no truststore is set. Throws TlsProblem. */
export function readTrustAnchors({ disk, readKeystore }: TlsSources, settings: TrustSettings): readonly string[] {
  const inlinePem = settings['ssl.truststore.certificates']
  const location = settings['ssl.truststore.location']
  if (inlinePem === '' && location === '') return []
  if (inlinePem !== '' && location !== '') {
    throw new TlsProblem('ssl.truststore.location and ssl.truststore.certificates are both set: remove one')
  }
  const name = inlinePem === '' ? 'ssl.truststore.location' : 'ssl.truststore.certificates'
  const bytes = inlinePem === '' ? readTlsFile(disk, name, location) : Buffer.from(pemOf(disk, name, inlinePem))
  if (!isPem(bytes)) {
    const source = `${name} ${inlinePem || location}`
    const { trustAnchors } = withKeystoreErrors(source, () => readKeystore(bytes, settings['ssl.truststore.password']))
    if (trustAnchors.length > 0) return trustAnchors
    throw new TlsProblem(`${source} has no trusted certificate entry: add one with keytool -importcert`)
  }
  const certificates = pemBlocks(pemText(bytes), type => type.endsWith('CERTIFICATE'))
  if (certificates.length === 0) throw new TlsProblem(`${name} has no certificate ("-----BEGIN CERTIFICATE-----")`)
  return certificates
}

function isPem(bytes: Buffer): boolean {
  return pemText(bytes).includes('-----BEGIN')
}

/** PEM is ASCII, so dropping zero bytes also decodes the UTF-16 that PowerShell writes. */
export function pemText(bytes: Buffer): string {
  return bytes.toString('latin1').replaceAll('\0', '')
}

function withKeystoreErrors<T>(source: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    const { name, message } = error as Error
    throw name === 'KeystoreError' ? new TlsProblem(`${source} ${message}`) : error
  }
}

/** Returns `text` if it is PEM, and otherwise the content of the file that it names. */
function pemOf(disk: Disk, name: string, text: string): string {
  if (text.includes('-----BEGIN')) return text
  if (text.trim() === '') throw new TlsProblem(`${name} is not set`)
  try {
    return pemText(readTlsFile(disk, name, text.trim()))
  } catch (error) {
    // Do not quote `ssl.keystore.key` in the error: its value may be a private key without its header line.
    if (name !== 'ssl.keystore.key') throw error
    throw new TlsProblem(`${name} is neither PEM text ("-----BEGIN PRIVATE KEY-----") nor the path of a readable file`)
  }
}

/** Extracts PEM blocks and rewraps their lines, because PEM in a properties file is often one long line. */
function pemBlocks(text: string, matchesType: (type: string) => boolean): readonly string[] {
  return [...text.matchAll(PEM_BLOCK)]
    .filter(([, type = '']) => matchesType(type))
    .map(([block, type = '', body = '']) => {
      // Do not rewrap a legacy encrypted key, because its header lines (Proc-Type, DEK-Info) must stay intact.
      if (body.includes(':')) return `${block}\n`
      const lines = body.replaceAll(/\s+/g, '').match(/.{1,64}/g) ?? []
      return `-----BEGIN ${type}-----\n${lines.join('\n')}\n-----END ${type}-----\n`
    })
}

/** Reads the file that the setting `name` refers to. Throws TlsProblem. */
export function readTlsFile(disk: Disk, name: string, path: string): Buffer {
  try {
    const sizeBytes = disk.sizeOf(path)
    if (sizeBytes === null) throw new TlsProblem(`${name} ${path} does not exist`)
    if (sizeBytes > FILE_BYTES_MAX)
      throw new TlsProblem(`${name} ${path} has ${sizeBytes} bytes, which is too large for a certificate`)
    return readWhole(disk, path)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    throw new TlsProblem(`${name} ${path} cannot be read (${error.code}): check path and permissions`)
  }
}
