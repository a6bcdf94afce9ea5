// Reads the JKS format: a list of entries followed by a SHA-1 digest that is keyed with the store password.
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto'
import forge from 'node-forge'
import { type Keystore, KeystoreError, WRONG_PASSWORD } from './keystore.ts'

const PRIVATE_KEY_TAG = 1
const TRUSTED_CERTIFICATE_TAG = 2
const DIGEST_BYTES = 20
const TIMESTAMP_BYTES = 8
/** The fixed text that the JKS format includes in its integrity digest. */
const DIGEST_SALT = Buffer.from('Mighty Aphrodite')

/** An empty password skips the integrity check, as a missing one does in Java. */
export function readJks(bytes: Buffer, password: string): Keystore {
  const body = bytes.subarray(0, -DIGEST_BYTES)
  if (password !== '' && !sha1(utf16(password), DIGEST_SALT, body).equals(bytes.subarray(-DIGEST_BYTES))) {
    throw new KeystoreError(WRONG_PASSWORD)
  }
  let position = 4
  const readBytes = (length: number): Buffer => {
    if (position + length > body.length) throw new KeystoreError('is truncated')
    position += length
    return body.subarray(position - length, position)
  }
  const readUint32 = (): number => readBytes(4).readUInt32BE()
  const skipString = (): void => void readBytes(readBytes(2).readUInt16BE())
  const hasCertificateTypes = readUint32() === 2
  const certificate = (): string => {
    if (hasCertificateTypes) skipString()
    return new X509Certificate(readBytes(readUint32())).toString()
  }
  const keys: { readonly encrypted: Buffer; readonly chain: readonly string[] }[] = []
  const trustAnchors: string[] = []
  for (let count = readUint32(); count > 0; count--) {
    const tag = readUint32()
    skipString()
    readBytes(TIMESTAMP_BYTES)
    if (tag === TRUSTED_CERTIFICATE_TAG) trustAnchors.push(certificate())
    else if (tag === PRIVATE_KEY_TAG) {
      const encrypted = readBytes(readUint32())
      const chain: string[] = []
      for (let remainingCount = readUint32(); remainingCount > 0; remainingCount--) chain.push(certificate())
      keys.push({ encrypted, chain })
      trustAnchors.push(...chain.slice(0, 1))
    } else throw new KeystoreError('has an entry of an unknown type')
  }
  const [firstKey] = keys
  return {
    trustAnchors,
    keyEntry: keyPassword =>
      firstKey ? { key: decryptKey(firstKey.encrypted, keyPassword), chain: firstKey.chain } : null
  }
}

/** The protected key is a salt, the PKCS#8 key XORed with a SHA-1 keystream, and a digest of the key. */
function decryptKey(encryptedPrivateKeyInfo: Buffer, password: string): string {
  const [, content] = forge.asn1.fromDer(encryptedPrivateKeyInfo.toString('latin1')).value as forge.asn1.Asn1[]
  const data = Buffer.from(content?.value as string, 'latin1')
  const passwordBytes = utf16(password)
  const key = Buffer.from(data.subarray(DIGEST_BYTES, -DIGEST_BYTES))
  let block: Buffer = data.subarray(0, DIGEST_BYTES)
  for (let position = 0; position < key.length; position++) {
    if (position % DIGEST_BYTES === 0) block = sha1(passwordBytes, block)
    key[position] = (key[position] as number) ^ (block[position % DIGEST_BYTES] as number)
  }
  if (!sha1(passwordBytes, key).equals(data.subarray(-DIGEST_BYTES))) {
    throw new KeystoreError('has a private key that cannot be decrypted: check ssl.key.password')
  }
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' }).export({ type: 'pkcs8', format: 'pem' })
}

function utf16(text: string): Buffer {
  return Buffer.from(text, 'utf16le').swap16()
}

function sha1(...parts: readonly Buffer[]): Buffer {
  return createHash('sha1').update(Buffer.concat(parts)).digest()
}
