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

/** Decodes an Avro payload to JSON text. Throws PayloadProblem if it does not match the schema. */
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
        const logicalType = this.#style === 'logical' ? logicalTypeOf(type) : null
        const text = logicalType !== null && 'places' in logicalType ? timeText(count, logicalType) : null
        return text === null ? String(count) : `"${text}"`
      }
      case 'float': {
        const value = this.#readBytes(4).readFloatLE()
        return floatText(this.#style === 'avro' ? value : shortestFloat(value))
      }
      case 'double':
        return floatText(this.#readBytes(8).readDoubleLE())
      case 'string':
        return this.#readString()
      case 'bytes':
        return this.#formatBytes(type, this.#readBytes(Number(reader.zigZag())))
      case 'fixed':
        return this.#formatBytes(type, this.#readBytes(type.size))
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
          field => `${JSON.stringify(field.name)}:${this.#readNested(field.name, field.type)}`
        )
        return `{${members.join()}}`
      }
      case 'array':
        return `[${this.#readBlocks(index => this.#readNested(index, type.items))}]`
      case 'map':
        return `{${this.#readBlocks(index => `${this.#readString()}:${this.#readNested(index, type.values)}`)}}`
    }
  }

  #formatBytes(type: AvroType, bytes: Buffer): string {
    const logicalType = logicalTypeOf(type)
    const text = bytes.toString(this.#style === 'plain' ? 'hex' : 'latin1')
    // The `avro` style prints a decimal as raw bytes, unless they look like a number: the bytes "12" mean 125.94 at
    // scale 2, but the encoder would read that string as the number 12.
    if (
      logicalType?.kind === 'decimal' &&
      bytes.length <= DECIMAL_BYTES_MAX &&
      (this.#style !== 'avro' || looksLikeNumber(text))
    ) {
      if (this.#style === 'avro') {
        this.#warn?.(
          'a decimal whose bytes look like a number is printed as its value; --logical-types prints every decimal that way'
        )
      }
      return `"${decimalText(fromTwosComplement(bytes), logicalType.scale)}"`
    }
    if (logicalType?.kind !== 'uuid' || this.#style !== 'logical') return JSON.stringify(text)
    return `"${bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')}"`
  }

  #readString(): string {
    return JSON.stringify(this.#reader.text(Number(this.#reader.zigZag())))
  }

  #readBytes(count: number): Buffer {
    this.#reader.skip(count)
    return this.#bytes.subarray(this.#reader.position - count, this.#reader.position)
  }

  #readNested(name: string | number, type: AvroType): string {
    let text = ''
    this.#reader.withPath(name, () => {
      text = this.value(type)
    })
    return text
  }

  #readBlocks(itemAt: (index: number) => string): string {
    const items: string[] = []
    for (;;) {
      const count = Number(this.#reader.zigZag())
      if (count === 0) return items.join()
      // A negative count is followed by the size of the block.
      if (count < 0) this.#reader.zigZag()
      for (let remainingItems = Math.abs(count); remainingItems > 0; remainingItems--) items.push(itemAt(items.length))
    }
  }
}
