// The contents of a Java keystore, whatever its format.

/** A private key and its certificate chain, leaf first. All PEM. */
export interface KeyEntry {
  readonly key: string
  readonly chain: readonly string[]
}

export interface Keystore {
  /** Returns the first private key entry, or null. Throws KeystoreError if the password is wrong. */
  keyEntry(keyPassword: string): KeyEntry | null
  /** As in Java: the trusted certificate entries and the leaf of each key entry, but not the rest of its chain. */
  readonly trustAnchors: readonly string[]
}

/** The message continues a sentence that begins with the file name. It contains no secret. */
export class KeystoreError extends Error {
  override readonly name = 'KeystoreError'
}

export const WRONG_PASSWORD = 'cannot be opened: the password is wrong or missing, or the file is corrupt'
