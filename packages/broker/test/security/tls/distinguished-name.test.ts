import { X509Certificate } from 'node:crypto'
import { makeCertificate } from '@streambus/base/certificates'
import { expect, test } from 'vitest'
import { subjectOf } from '../../../src/security/tls/distinguished-name.ts'

const der = (tag: number, ...content: readonly Buffer[]): Buffer => {
  const body = Buffer.concat(content)
  return Buffer.concat([Buffer.from([tag, body.length]), body])
}
const attribute = (type: string, text: string): Buffer =>
  der(0x30, der(0x06, Buffer.from(type, 'hex')), der(0x0c, Buffer.from(text)))
const OTHER = der(0x02)

/** Builds only the certificate fields that the parser reads. Each RDN has one or more attributes. */
function certificateOf(...parts: readonly (readonly Buffer[])[]): Buffer {
  const subject = der(0x30, ...parts.map(attributes => der(0x31, ...attributes)))
  return der(0x30, der(0x30, OTHER, OTHER, OTHER, OTHER, subject))
}

const CN = '550403'

// The results of java.security.cert.X509Certificate.getSubjectX500Principal().getName() for the same subjects.
test.each([
  ['2.5.4.5=#0c023432,CN=ann', [[attribute(CN, 'ann')], [attribute('550405', '42')]]],
  ['CN=ann+OU=ops,O=x', [[attribute('55040a', 'x')], [attribute(CN, 'ann'), attribute('55040b', 'ops')]]],
  ['CN=ann,STREET=Main', [[attribute('550409', 'Main')], [attribute(CN, 'ann')]]],
  [
    '1.2.840.113549.1.9.1=#0c03614062,UID=u',
    [[attribute('0992268993f22c640101', 'u')], [attribute('2a864886f70d010901', 'a@b')]]
  ],
  ['CN=\\ a\\=b \\"x\\" \\<c\\>\\#\\ ', [[attribute(CN, ' a=b "x" <c># ')]]]
])('%s', (name, parts) => {
  expect(subjectOf(certificateOf(...parts))).toBe(name)
})

test('the subject of a real certificate', () => {
  const { certificate } = makeCertificate({ commonName: 'Ülo, Inc', authority: null, fromMs: Date.now(), days: 1 })
  expect(subjectOf(new X509Certificate(certificate).raw)).toMatch(/^CN=Ülo\\, Inc/)
})
