// What `--reference` says: the name by which a schema uses another one, and where that one is registered.

import type { SchemaReference } from '@streambus/admin/changes'
import { UsageError } from '../usage-error.ts'
import type { SchemaRegistry } from './registry.ts'

/** `common.proto=common:2`; without a number it is the newest version. Subjects of a context have colons, too. */
export async function referenceOf(text: string, registry: SchemaRegistry): Promise<SchemaReference> {
  const [, name, subject, version] = /^(.+)=(.+?)(?::(\d+))?$/.exec(text) ?? []
  if (name === undefined || subject === undefined) {
    throw new UsageError(`--reference must be NAME=SUBJECT or NAME=SUBJECT:VERSION, not ${text}`)
  }
  // The number is kept: what is registered later does not change this schema.
  const found = await registry.version(subject, version === undefined ? 'latest' : Number(version))
  return { name, subject, version: found.version }
}
