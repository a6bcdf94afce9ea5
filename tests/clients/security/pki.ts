// Generates the CAs, certificates and token keys of the security tests.
import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto'
import { type CertificateOptions, type KeyAndCertificate, makeCertificate } from '@streambus/base/certificates'
import forge from 'node-forge'

export const ISSUER = 'https://idp.example'

export function issue(
  commonName: string,
  authority: KeyAndCertificate | null,
  more: Partial<CertificateOptions> = {}
): KeyAndCertificate {
  const hosts = authority === null || more.isIntermediate ? [] : ['127.0.0.1', 'localhost']
  return makeCertificate({ commonName, authority, hosts, fromMs: Date.now(), days: 10, ...more })
}

/** A self-signed RSA CA as an operator might have it: with another name, key identifier and signature than ours. */
export function createRsaCa(): KeyAndCertificate {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' })
  const signer = forge.pki.privateKeyFromPem(key)
  const certificate = forge.pki.createCertificate()
  const name = [
    { shortName: 'C', value: 'DE' },
    { shortName: 'CN', value: 'Example CA' }
  ]
  certificate.publicKey = forge.pki.setRsaPublicKey(signer.n, signer.e)
  certificate.serialNumber = '01'
  certificate.validity = { notBefore: new Date(Date.now() - 86_400_000), notAfter: new Date(Date.now() + 864_000_000) }
  certificate.setSubject(name)
  certificate.setIssuer(name)
  certificate.setExtensions([{ name: 'basicConstraints', cA: true }, { name: 'subjectKeyIdentifier' }])
  certificate.sign(signer, forge.md.sha256.create())
  return { key, certificate: forge.pki.certificateToPem(certificate) }
}

export class IdentityProvider {
  readonly jwks: string
  readonly #key: KeyObject

  constructor() {
    const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
    this.#key = privateKey
    this.jwks = JSON.stringify({ keys: [{ ...publicKey.export({ format: 'jwk' }), kid: 'a', use: 'sig' }] })
  }

  token(claims: object = {}): string {
    const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
    const iat = Math.floor(Date.now() / 1000)
    const body = { iss: ISSUER, sub: 'alice', aud: 'general', iat, exp: iat + 3_600, ...claims }
    const signed = `${part({ alg: 'ES256', kid: 'a' })}.${part(body)}`
    return `${signed}.${sign('sha256', Buffer.from(signed), { key: this.#key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
  }
}
