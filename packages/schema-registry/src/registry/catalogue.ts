// The console's view of the registry: subjects, versions and their compatibility.
import type { RegistryState, SchemaVersion } from '../state.ts'
import { type EncodeResult, runEncodeTask } from './encode-task.ts'
import type { ParsedSchemas } from './parsed-schemas.ts'
import { rulesFor } from './settings.ts'
import { comparisonProblems, type RunTask } from './tasks.ts'

interface VersionPair {
  readonly reader: number
  readonly writer: number
}

export class Catalogue {
  readonly #schemas: ParsedSchemas
  readonly #state: RegistryState
  readonly #runTask: RunTask | null

  constructor(schemas: ParsedSchemas, state: RegistryState, runTask: RunTask | null = null) {
    this.#runTask = runTask
    this.#schemas = schemas
    this.#state = state
  }

  get subjects(): Iterable<string> {
    return this.#state.subjectNames
  }

  /** The versions that are not soft-deleted, oldest first. */
  versions(subject: string): readonly SchemaVersion[] {
    return this.#state.versions(subject).filter(({ isDeleted }) => !isDeleted)
  }

  levelOf(subject: string): string {
    return rulesFor(this.#state, subject).level
  }

  /** The versions that reference this version, except soft-deleted ones. */
  referrers({ subject, version }: Pick<SchemaVersion, 'subject' | 'version'>): readonly SchemaVersion[] {
    return this.#state.referrers(subject, version).filter(({ isDeleted }) => !isDeleted)
  }

  /** Serializes JSON with a version's schema, in a worker thread if there is one. Rejects if it does not match. */
  async encode(
    { subject, version }: Pick<SchemaVersion, 'subject' | 'version'>,
    json: string,
    message?: string
  ): Promise<{ payload: Buffer; hasBareUnions: boolean; warnings: string[] }> {
    const schema = this.#state.version(subject, version)
    if (schema === undefined) throw new Error('the version has been deleted')
    const task = { kind: 'encode', source: this.#schemas.source(schema, subject, this.#state), json, message } as const
    const [status, text, ...warnings] = (await (this.#runTask ?? runEncodeTask)(task)) as EncodeResult
    if (status === 'invalid') throw new Error(text)
    return { payload: Buffer.from(text, 'base64'), hasBareUnions: status === 'bare-unions', warnings }
  }

  /** Why the reader version cannot read data written with the writer version, each reason with its path. */
  problems(subject: string, { reader, writer }: VersionPair): string[] {
    const readerVersion = this.#state.version(subject, reader)
    const writerVersion = this.#state.version(subject, writer)
    if (readerVersion === undefined || writerVersion === undefined) return []
    const rules = { isReaderNewer: reader > writer, policy: rulesFor(this.#state, subject).policy }
    return comparisonProblems(
      () => [this.#schemas.get(readerVersion, this.#state), this.#schemas.get(writerVersion, this.#state)],
      rules
    )
  }

  /** The same as `problems`, in a worker thread if there is one. */
  async compare(subject: string, pair: VersionPair): Promise<readonly string[]> {
    const readerVersion = this.#state.version(subject, pair.reader)
    const writerVersion = this.#state.version(subject, pair.writer)
    if (this.#runTask === null || readerVersion === undefined || writerVersion === undefined)
      return this.problems(subject, pair)
    try {
      return await this.#runTask({
        kind: 'compare',
        reader: this.#schemas.source(readerVersion, subject, this.#state),
        writer: this.#schemas.source(writerVersion, subject, this.#state),
        isReaderNewer: pair.reader > pair.writer,
        policy: rulesFor(this.#state, subject).policy
      })
    } catch (error) {
      return [`the versions could not be compared: ${(error as Error).message}`]
    }
  }
}
