// Validates a payload against an Avro schema.

import type { PayloadReader } from '../payload-reader.ts'
import { type AvroType, branchName } from './types.ts'

const INT_MAX = 2n ** 31n

/** Throws PayloadProblem if the payload does not match the schema. */
export function checkAvro(root: AvroType, reader: PayloadReader): void {
  readValue(root, reader)
  if (reader.remaining > 0)
    reader.fail(`${reader.remaining} trailing ${reader.remaining === 1 ? 'byte' : 'bytes'} after the value`)
}

function readValue(type: AvroType, reader: PayloadReader): void {
  switch (type.kind) {
    case 'null':
      return
    case 'boolean':
      if (reader.byte() > 1) reader.fail('a boolean must be 0 or 1')
      return
    case 'int': {
      const value = reader.zigZag()
      if (value >= INT_MAX || value < -INT_MAX) reader.fail(`${value} is out of range for int`)
      return
    }
    case 'long':
      return void reader.zigZag()
    case 'float':
      return reader.skip(4)
    case 'double':
      return reader.skip(8)
    case 'bytes':
      return reader.skip(Number(reader.zigZag()))
    case 'string':
      return void reader.text(Number(reader.zigZag()))
    case 'fixed':
      return reader.skip(type.size)
    case 'enum': {
      const index = Number(reader.zigZag())
      if (type.symbols[index] === undefined)
        reader.fail(`enum index ${index} is out of range for ${type.symbols.length} symbols`)
      return
    }
    case 'union': {
      const index = Number(reader.zigZag())
      const branch = type.branches[index]
      if (branch === undefined)
        return reader.fail(`union index ${index} is out of range for ${type.branches.map(branchName).join(', ')}`)
      return reader.withPath(branchName(branch), () => readValue(branch, reader))
    }
    case 'record':
      for (const { name, type: fieldType } of type.fields) reader.withPath(name, () => readValue(fieldType, reader))
      return
    case 'array':
      return readBlocks(reader, () => readValue(type.items, reader))
    case 'map':
      return readBlocks(reader, () => {
        reader.text(Number(reader.zigZag()))
        readValue(type.values, reader)
      })
  }
}

function readBlocks(reader: PayloadReader, readItem: () => void): void {
  let index = 0
  for (;;) {
    const count = Number(reader.zigZag())
    if (count === 0) return
    // A negative count is followed by the size of the block.
    if (count < 0) reader.zigZag()
    const blockStart = reader.position
    for (let remainingItems = Math.abs(count); remainingItems > 0; remainingItems--) {
      reader.withPath(index++, readItem)
      // Zero-byte items, such as nulls, are all identical. Check only one, because the payload size does not bound
      // their count.
      if (reader.position === blockStart) break
    }
  }
}
