// Reads PKCS12 files with node-forge, which unlike Node exposes their entries and has the legacy ciphers of Java 8.
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import forge from 'node-forge'
import { type Keystore, KeystoreError, WRONG_PASSWORD } from './keystore.ts'

const { asn1, pki } = forge

/** Java marks trusted certificates with this attribute. Register its OID, because node-forge drops unknown ones. */
const TRUSTED_KEY_USAGE = 'trustedKeyUsage'
pki.oids['2.16.840.1.113894.746875.1.1'] = TRUSTED_KEY_USAGE

export function readPkcs12(bytes: Buffer, password: string): Keystore {
  const bags = bagsOf(asn1.fromDer(bytes.toString('latin1')), password)
  const keys = bags.filter(({ type }) => /KeyBag$/i.test(pki.oids[type] ?? '')).map(privateKeyOf)
  const entries = bags
    .filter(({ type }) => type === pki.oids['certBag'])
    .map(bag => ({ certificate: certificateOf(bag), isTrusted: TRUSTED_KEY_USAGE in bag.attributes }))
  const certificates = entries.map(({ certificate }) => certificate)
  const pairs = keys.flatMap(key => {
    const leaf = certificates.find(certificate => certificate.checkPrivateKey(key))
    return leaf === undefined ? [] : [{ key, leaf }]
  })
  const trustedCertificates = entries.filter(({ isTrusted }) => isTrusted).map(({ certificate }) => certificate)
  const [firstPair] = pairs
  return {
    trustAnchors: [...trustedCertificates, ...pairs.map(({ leaf }) => leaf)].map(String),
    keyEntry() {
      if (firstPair === undefined) return null
      const key = firstPair.key.export({ type: 'pkcs8', format: 'pem' })
      return { key, chain: chainOf(firstPair.leaf, certificates).map(String) }
    }
  }
}

function bagsOf(pfx: forge.asn1.Asn1, password: string): readonly forge.pkcs12.Bag[] {
  const open = (file: forge.asn1.Asn1, text: string): readonly forge.pkcs12.Bag[] =>
    forge.pkcs12.pkcs12FromAsn1(file, text).safeContents.flatMap(({ safeBags }) => safeBags)
  try {
    return open(pfx, password)
  } catch (error) {
    const { message } = error as Error
    if (/MAC could not be verified/.test(message)) throw new KeystoreError(WRONG_PASSWORD)
    if (/unsupported/i.test(message)) {
      throw new KeystoreError('uses an unsupported PKCS12 algorithm or entry type: export it again with keytool')
    }
    if (/^\p{ASCII}*$/u.test(password)) throw /decrypt/i.test(message) ? new KeystoreError(WRONG_PASSWORD) : error
    // node-forge does not encode the password as UTF-8 for PBES2. Retry with UTF-8, without the already verified MAC.
    const withoutMac = { ...pfx, value: (pfx.value as forge.asn1.Asn1[]).slice(0, 2) }
    return open(withoutMac, forge.util.encodeUtf8(password))
  }
}

/** node-forge decodes RSA keys and leaves all others as ASN.1. */
function privateKeyOf({ key, asn1: asn1Value }: forge.pkcs12.Bag): KeyObject {
  return createPrivateKey(key ? pki.privateKeyToPem(key) : { key: derOf(asn1Value), format: 'der', type: 'pkcs8' })
}

/** Rebuilds a certificate from its signed part, because node-forge alters some signature parameters when encoding. */
function certificateOf({ cert, asn1: asn1Value }: forge.pkcs12.Bag): X509Certificate {
  if (!cert) return new X509Certificate(derOf(asn1Value))
  const tbsCertificate = cert.tbsCertificate
  const algorithm = (tbsCertificate.value as forge.asn1.Asn1[]).find(({ type }) => type === asn1.Type.SEQUENCE)
  const signature = asn1.create(asn1.Class.UNIVERSAL, asn1.Type.BITSTRING, false, `\0${cert.signature}`)
  const parts = [tbsCertificate, algorithm as forge.asn1.Asn1, signature]
  return new X509Certificate(derOf(asn1.create(asn1.Class.UNIVERSAL, asn1.Type.SEQUENCE, true, parts)))
}

function derOf(value: forge.asn1.Asn1): Buffer {
  return Buffer.from(asn1.toDer(value).getBytes(), 'latin1')
}

function chainOf(leaf: X509Certificate, certificates: readonly X509Certificate[]): readonly X509Certificate[] {
  const chain = [leaf]
  for (const certificate of chain) {
    const issuer = certificates.find(
      each => certificate.checkIssued(each) && !chain.some(({ raw }) => raw.equals(each.raw))
    )
    if (issuer !== undefined) chain.push(issuer)
  }
  return chain
}
