// Decodes Avro binary data to JSON. A `long` keeps all its digits. codec/avro-writer.ts explains why avsc is not used.
import { decimalText, floatText, fromTwosComplement, shortestFloat } from '../decimal.ts'
import { PayloadReader } from '../payload-reader.ts'
import { timeText } from '../time-text.ts'
import { checkAvro } from './payload.ts'
import { type AvroType, branchName, logicalTypeOf, looksLikeNumber } from './types.ts'

/**
 * `avro` is the JSON encoding of the specification. `logical` is that with decimals, dates, times and UUIDs in text
 * form. `plain` is for the console: unions do not name their branch, and bytes are hexadecimal. `bare` is
 * `plain` with bytes as in `avro`, so that it can be encoded again.
 */
export type AvroStyle = 'avro' | 'logical' | 'plain' | 'bare'

type Warn = (text: string) => void

/** Longer decimals are shown as bytes: printing them takes quadratic time. */
const DECIMAL_BYTES_MAX = 512

/** Throws PayloadProblem. */
export function avroJson(root: AvroType, bytes: Uint8Array, style: AvroStyle, warn?: Warn): string {
  checkAvro(root, new PayloadReader(bytes))
  return new Decoder(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength), style, warn).value(root)
}

class Decoder {
  readonly #bytes: Buffer
  readonly #reader: PayloadReader
  readonly #style: AvroStyle
  readonly #warn: Warn | undefined

  constructor(bytes: Buffer, style: AvroStyle, warn: Warn | undefined) {
    this.#warn = warn
    this.#bytes = bytes
    this.#reader = new PayloadReader(bytes)
    this.#style = style
  }

  value(type: AvroType): string {
    const reader = this.#reader
    switch (type.kind) {
      case 'null':
        return 'null'
      case 'boolean':
        return String(reader.byte() === 1)
      case 'int':
      case 'long': {
        const count = reader.zigZag()
        const logical = this.#style === 'logical' ? logicalTypeOf(type) : null
        const text = logical !== null && 'places' in logical ? timeText(count, logical) : null
        return text === null ? String(count) : `"${text}"`
      }
      case 'float': {
        const value = this.#take(4).readFloatLE()
        return floatText(this.#style === 'avro' ? value : shortestFloat(value))
      }
      case 'double':
        return floatText(this.#take(8).readDoubleLE())
      case 'string':
        return this.#text()
      case 'bytes':
        return this.#binary(type, this.#take(Number(reader.zigZag())))
      case 'fixed':
        return this.#binary(type, this.#take(type.size))
      case 'enum':
        return JSON.stringify(type.symbols[Number(reader.zigZag())])
      case 'union': {
        const branch = type.branches[Number(reader.zigZag())] as AvroType
        const value = this.value(branch)
        return this.#style === 'plain' || this.#style === 'bare' || branch.kind === 'null'
          ? value
          : `{${JSON.stringify(branchName(branch))}:${value}}`
      }
      case 'record': {
        const members = type.fields.map(
          field => `${JSON.stringify(field.name)}:${this.#within(field.name, field.type)}`
        )
        return `{${members.join()}}`
      }
      case 'array':
        return `[${this.#blocks(index => this.#within(index, type.items))}]`
      case 'map':
        return `{${this.#blocks(index => `${this.#text()}:${this.#within(index, type.values)}`)}}`
    }
  }

  #binary(type: AvroType, bytes: Buffer): string {
    const kind = logicalTypeOf(type)
    const text = bytes.toString(this.#style === 'plain' ? 'hex' : 'latin1')
    // The bytes "12" are 125.94 at scale 2, and would be read back as twelve.
    if (
      kind?.kind === 'decimal' &&
      bytes.length <= DECIMAL_BYTES_MAX &&
      (this.#style !== 'avro' || looksLikeNumber(text))
    ) {
      if (this.#style === 'avro') {
        this.#warn?.(
          'a decimal whose bytes look like a number is printed as its value; --logical-types prints every decimal that way'
        )
      }
      return `"${decimalText(fromTwosComplement(bytes), kind.scale)}"`
    }
    if (kind?.kind !== 'uuid' || this.#style !== 'logical') return JSON.stringify(text)
    return `"${bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')}"`
  }

  #text(): string {
    return JSON.stringify(this.#reader.text(Number(this.#reader.zigZag())))
  }

  #take(count: number): Buffer {
    this.#reader.skip(count)
    return this.#bytes.subarray(this.#reader.position - count, this.#reader.position)
  }

  #within(name: string | number, type: AvroType): string {
    let text = ''
    this.#reader.within(name, () => {
      text = this.value(type)
    })
    return text
  }

  #blocks(itemAt: (index: number) => string): string {
    const items: string[] = []
    for (;;) {
      const count = Number(this.#reader.zigZag())
      if (count === 0) return items.join()
      // A negative count is followed by the size of the block.
      if (count < 0) this.#reader.zigZag()
      for (let left = Math.abs(count); left > 0; left--) items.push(itemAt(items.length))
    }
  }
}
