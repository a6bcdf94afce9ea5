// Validates the default value of an Avro field.
import { digitsOf, isArray, isObject, type Json, member } from '../json-text.ts'
import type { AvroType } from './types.ts'

/** The default of a union may match any branch, as in Avro 1.12; earlier versions required the first. */
export function isValidDefault(type: AvroType, value: Json): boolean {
  switch (type.kind) {
    case 'null':
      return value === null
    case 'boolean':
      return typeof value === 'boolean'
    case 'int':
      return isIntegerWithin(value, 31n)
    case 'long':
      return isIntegerWithin(value, 63n)
    case 'float':
    case 'double':
      return digitsOf(value) !== null || isNumberText(value)
    case 'bytes':
    case 'string':
    case 'fixed':
    case 'enum':
      return typeof value === 'string'
    case 'array':
      return isArray(value) && value.every(item => isValidDefault(type.items, item))
    case 'map':
      return isObject(value) && Object.values(value).every(item => isValidDefault(type.values, item))
    case 'union':
      return type.branches.some(branch => isValidDefault(branch, value))
    case 'record':
      if (!isObject(value)) return false
      return type.fields.every(field => {
        const fieldValue = member(value, field.name)
        // The field's own default was checked where the field is defined.
        return fieldValue === undefined ? field.defaultValue !== undefined : isValidDefault(field.type, fieldValue)
      })
  }
}

function isIntegerWithin(value: Json, bits: bigint): boolean {
  const digits = digitsOf(value)
  if (digits === null || !/^-?\d+$/.test(digits)) return false
  const limit = 1n << bits
  const integer = BigInt(digits)
  return integer >= -limit && integer < limit
}

/** Whether the value is a string that contains a number, "NaN" or "Infinity". */
function isNumberText(value: Json): boolean {
  return typeof value === 'string' && /^\s*[+-]?(NaN|Infinity|(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?)\s*$/.test(value)
}
