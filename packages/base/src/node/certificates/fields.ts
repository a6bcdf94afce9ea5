// The fields of an X.509 certificate that Node does not expose as DER.
import { X509Certificate } from 'node:crypto'
import { type DerElement, elementsOf, oid, sequence, time } from './der.ts'

const VERSION_TAG = 0xa0
const EXTENSIONS_TAG = 0xa3
const SUBJECT_KEY_IDENTIFIER = oid('2.5.29.14')
/** RFC 5280's date for a certificate without an expiry. */
const NO_EXPIRY_MS = Date.UTC(9999, 11, 31, 23, 59, 59)

function partsOf(certificate: Buffer) {
  const [tbsCertificate, ...signature] = elementsOf((elementsOf(certificate)[0] as DerElement).content)
  const fields = elementsOf((tbsCertificate as DerElement).content)
  // The serial number, the algorithm and the issuer precede these two fields.
  const [validity, subject] = fields.slice(fields[0]?.tag === VERSION_TAG ? 4 : 3) as [DerElement, DerElement]
  return { fields, validity, subject, signature }
}

export function subjectFieldOf(certificate: Buffer): DerElement {
  return partsOf(certificate).subject
}

/** Null if the certificate has no subject key identifier. */
export function keyIdentifierOf(certificate: Buffer): Buffer | null {
  const extensionsField = partsOf(certificate).fields.find(({ tag }) => tag === EXTENSIONS_TAG)
  const [list] = extensionsField === undefined ? [] : elementsOf(extensionsField.content)
  const extensions = list === undefined ? [] : elementsOf(list.content).map(({ content }) => elementsOf(content))
  const value = extensions.find(([id]) => id?.whole.equals(SUBJECT_KEY_IDENTIFIER))?.at(-1)
  return value === undefined ? null : (elementsOf(value.content)[0]?.content ?? null)
}

/** Removes a trust anchor's expiry. This invalidates the signature, which is not verified on a trust anchor. */
export function withoutExpiry(certificate: X509Certificate): X509Certificate {
  const { fields, validity, signature } = partsOf(certificate.raw)
  const unlimitedValidity = sequence((elementsOf(validity.content)[0] as DerElement).whole, time(NO_EXPIRY_MS))
  const tbsCertificate = sequence(...fields.map(field => (field === validity ? unlimitedValidity : field.whole)))
  return new X509Certificate(sequence(tbsCertificate, ...signature.map(({ whole }) => whole)))
}
