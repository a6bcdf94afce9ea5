// The GUID of a schema: the MD5 hash of its text, references, metadata and rules, formatted as a UUID.
import { createHash } from 'node:crypto'
import { hashedTexts } from './contract.ts'
import type { StoredSchema } from './records.ts'

export function guidOf({ schema, references, metadata, ruleSet }: Omit<StoredSchema, 'id' | 'schemaType'>): string {
  const hash = createHash('md5').update(schema)
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4)
    number.writeInt32BE(version)
    hash.update(name).update(subject).update(number)
  }
  for (const text of hashedTexts(metadata, ruleSet)) hash.update(text)
  return hash.digest('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}
