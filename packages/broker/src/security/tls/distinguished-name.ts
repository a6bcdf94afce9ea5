// Writes the subject of a certificate as Java does (RFC 2253), because Kafka's ACLs use that form.
import { type DerElement, elementsOf, subjectFieldOf } from '@streambus/base/certificates'

/** The attributes that RFC 2253 has a name for; others are written as numbers, with their value in DER. */
const KEYWORDS: Readonly<Record<string, string>> = {
  '550403': 'CN',
  '550406': 'C',
  '550407': 'L',
  '550408': 'ST',
  '550409': 'STREET',
  '55040a': 'O',
  '55040b': 'OU',
  '0992268993f22c640119': 'DC',
  '0992268993f22c640101': 'UID'
}

const STRING_DECODERS: Readonly<Record<number, (content: Buffer) => string>> = {
  0x0c: content => content.toString('utf8'),
  0x13: content => content.toString('latin1'),
  0x14: content => content.toString('latin1'),
  0x16: content => content.toString('latin1'),
  0x1b: content => content.toString('latin1'),
  0x1e: content => Buffer.from(content).swap16().toString('utf16le')
}

/** Formats the subject, last attribute first. `certificate` is DER that OpenSSL has already parsed. */
export function subjectOf(certificate: Buffer): string {
  return elementsOf(subjectFieldOf(certificate).content)
    .reverse()
    .map(({ content }) => elementsOf(content).map(formatAttribute).join('+'))
    .join(',')
}

function formatAttribute({ content }: DerElement): string {
  const [type, value] = elementsOf(content) as [DerElement, DerElement]
  const keyword = KEYWORDS[type.content.toString('hex')]
  const decode = STRING_DECODERS[value.tag]
  const name = keyword ?? formatOid(type.content)
  if (keyword === undefined || decode === undefined) return `${name}=#${value.whole.toString('hex')}`
  const escapedValue = decode(value.content)
    .replaceAll(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
  return `${name}=${escapedValue.replaceAll(/^[ \r]+|[ \r]+$/g, blanks => blanks.replaceAll(/./gs, '\\$&'))}`
}

/** Formats an OID in dotted notation, such as `2.5.4.5`. */
function formatOid(type: Buffer): string {
  const arcs: number[] = []
  let arc = 0
  for (const byte of type) {
    arc = arc * 128 + (byte & 0x7f)
    if (byte >= 0x80) continue
    arcs.push(arc)
    arc = 0
  }
  const [first = 0, ...rest] = arcs
  const root = Math.min(Math.floor(first / 40), 2)
  return [root, first - root * 40, ...rest].join('.')
}
