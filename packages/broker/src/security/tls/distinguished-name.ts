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

const TEXT: Readonly<Record<number, (content: Buffer) => string>> = {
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
    .map(({ content }) => elementsOf(content).map(attribute).join('+'))
    .join(',')
}

function attribute({ content }: DerElement): string {
  const [type, value] = elementsOf(content) as [DerElement, DerElement]
  const keyword = KEYWORDS[type.content.toString('hex')]
  const text = TEXT[value.tag]
  const name = keyword ?? dotted(type.content)
  if (keyword === undefined || text === undefined) return `${name}=#${value.whole.toString('hex')}`
  const escaped = text(value.content)
    .replaceAll(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
  return `${name}=${escaped.replaceAll(/^[ \r]+|[ \r]+$/g, blanks => blanks.replaceAll(/./gs, '\\$&'))}`
}

/** Formats an OID in dotted notation, such as `2.5.4.5`. */
function dotted(type: Buffer): string {
  const numbers: number[] = []
  let number = 0
  for (const byte of type) {
    number = number * 128 + (byte & 0x7f)
    if (byte >= 0x80) continue
    numbers.push(number)
    number = 0
  }
  const [first = 0, ...rest] = numbers
  const root = Math.min(Math.floor(first / 40), 2)
  return [root, first - root * 40, ...rest].join('.')
}
