// Reads JKS and PKCS12 keystores and truststores.
import { readJks } from './jks.ts'
import { type Keystore, KeystoreError } from './keystore.ts'
import { readPkcs12 } from './pkcs12.ts'

export { type KeyEntry, type Keystore, KeystoreError } from './keystore.ts'

const JKS_MAGIC = 'feedfeed'
const JCEKS_MAGIC = 'cececece'

/** Reads a keystore, and detects its format from the content, as Java does. Throws KeystoreError. */
export function readKeystore(bytes: Buffer, password: string): Keystore {
  const magic = bytes.toString('hex', 0, 4)
  if (magic === JCEKS_MAGIC) {
    throw new KeystoreError('is a JCEKS keystore: convert it with keytool -importkeystore -deststoretype PKCS12')
  }
  try {
    return magic === JKS_MAGIC ? readJks(bytes, password) : readPkcs12(bytes, password)
  } catch (error) {
    if (error instanceof KeystoreError) throw error
    throw new KeystoreError('is not a valid JKS, PKCS12 or PEM file')
  }
}
