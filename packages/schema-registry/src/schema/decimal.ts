// Exact arithmetic on JSON numbers, and their decimal text. In binary floating point, 19.99 is not a multiple of 0.01.

/** The size limit for exact arithmetic. BigInt conversion is quadratic beyond it. */
const DIGITS_MAX = 2_000

/** `units` × 10^`exponent`. `units` has no trailing zeros, so equal numbers have equal fields. */
export interface Decimal {
  readonly units: bigint
  readonly exponent: number
}

/** Parses a decimal number. Returns null if the text is not one. */
export function decimalOf(text: string): Decimal | null {
  const match = text.length > DIGITS_MAX ? null : /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?$/.exec(text)
  const [, sign = '', integerPart = '', fraction = '', power = '0'] = match ?? []
  const digits = integerPart + fraction
  if (digits === '') return null
  let end = digits.length
  while (digits[end - 1] === '0') end--
  if (end === 0) return { units: 0n, exponent: 0 }
  return { units: BigInt(sign + digits.slice(0, end)), exponent: Number(power) + integerPart.length - end }
}

export function compareDecimals(left: Decimal, right: Decimal): number {
  const alignUnits = (value: Decimal, other: Decimal): bigint =>
    value.units * powerOfTen(Math.min(value.exponent - other.exponent, bitsOf(other)))
  return Math.sign(Number(alignUnits(left, right) - alignUnits(right, left)))
}

export function isMultipleOf(value: Decimal, step: Decimal): boolean {
  if (value.units === 0n || step.units === 0n) return value.units === 0n
  return (
    value.exponent >= step.exponent &&
    (value.units * powerOfTen(Math.min(value.exponent - step.exponent, bitsOf(step)))) % step.units === 0n
  )
}

/** `value` × 10^`scale`; null unless that is an integer of reasonable size. */
export function scaledInteger({ units, exponent }: Decimal, scale: number): bigint | null {
  const shift = exponent + scale
  return shift < 0 || shift > DIGITS_MAX ? null : units * powerOfTen(shift)
}

/** `units` / 10^`scale`, with all `scale` decimal places. */
export function decimalText(units: bigint, scale: number): string {
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, '0')
  const pointIndex = digits.length - scale
  return `${units < 0n ? '-' : ''}${digits.slice(0, pointIndex)}${scale > 0 ? '.' : ''}${digits.slice(pointIndex)}`
}

/**
 * The bit length of `units`. Callers scale the other operand by at most 10 to this power, to keep BigInts small: a
 * higher power changes neither its comparison with `units` nor its divisibility by `units`.
 */
function bitsOf({ units }: Decimal): number {
  return units.toString(2).length
}

function powerOfTen(exponent: number): bigint {
  return 10n ** BigInt(Math.max(exponent, 0))
}

/** Encodes big-endian two's complement in `size` bytes (default: the minimum). Null if the value does not fit. */
export function twosComplement(value: bigint, size?: number): Buffer | null {
  const requiredBytes = Math.floor((value < 0n ? ~value : value).toString(2).length / 8) + 1
  const length = size ?? requiredBytes
  return length < requiredBytes
    ? null
    : Buffer.from(
        BigInt.asUintN(length * 8, value)
          .toString(16)
          .padStart(length * 2, '0'),
        'hex'
      )
}

export function fromTwosComplement(bytes: Buffer): bigint {
  return BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`))
}

/** Formats a float as JSON. NaN and infinities become strings, and negative zero keeps its sign. */
export function floatText(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`
  return Object.is(value, -0) ? '-0.0' : String(value)
}

/** The number with the fewest digits that is stored as the same 32-bit float. */
export function shortestFloat(value: number): number {
  for (let digits = 1; digits <= 9 && value !== 0; digits++) {
    const roundedValue = Number(value.toPrecision(digits))
    if (Math.fround(roundedValue) === value) return roundedValue
  }
  return value
}
