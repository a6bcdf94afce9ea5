// A local OAuth identity provider, which serves its JWKS and gives a token to any client.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'

export interface Issuer {
  readonly keysUrl: string
  readonly tokenUrl: string
  readonly token: string
  close(): void
}

export const ISSUER = 'https://issuer.test'
export const AUDIENCE = 'kafka'

/** The token's subject is `ann`. */
export async function startIssuer(): Promise<Issuer> {
  const { publicKey, privateKey } = await generateKeyPair('RS256')
  const keys = { keys: [{ ...(await exportJWK(publicKey)), kid: 'k', alg: 'RS256', use: 'sig' }] }
  const token = await new SignJWT({ scope: 'kafka' })
    .setProtectedHeader({ alg: 'RS256', kid: 'k' })
    .setSubject('ann')
    .setIssuer(ISSUER)
    .setAudience(AUDIENCE)
    .setIssuedAt()
    .setExpirationTime('2h')
    .sign(privateKey)
  const server = createServer((request, response) => {
    const body = request.url === '/keys' ? keys : { access_token: token, token_type: 'Bearer', expires_in: 7200 }
    response.writeHead(200, { 'Content-Type': 'application/json' }).end(JSON.stringify(body))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { keysUrl: `${url}/keys`, tokenUrl: `${url}/token`, token, close: () => void server.close() }
}
