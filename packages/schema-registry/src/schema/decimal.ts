// Exact arithmetic on JSON numbers, and their decimal text. In binary floating point, 19.99 is not a multiple of 0.01.

/** The size limit for exact arithmetic. BigInt conversion is quadratic beyond it. */
const DIGITS_MAX = 2_000

/** `units` × 10^`exponent`. `units` has no trailing zeros, so equal numbers have equal fields. */
export interface Decimal {
  readonly units: bigint
  readonly exponent: number
}

/** Null for text that is not a decimal number. */
export function decimalOf(text: string): Decimal | null {
  const match = text.length > DIGITS_MAX ? null : /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?$/.exec(text)
  const [, sign = '', whole = '', fraction = '', power = '0'] = match ?? []
  const digits = whole + fraction
  if (digits === '') return null
  let end = digits.length
  while (digits[end - 1] === '0') end--
  if (end === 0) return { units: 0n, exponent: 0 }
  return { units: BigInt(sign + digits.slice(0, end)), exponent: Number(power) + whole.length - end }
}

export function compareDecimals(left: Decimal, right: Decimal): number {
  const scaled = (own: Decimal, other: Decimal): bigint =>
    own.units * powerOfTen(Math.min(own.exponent - other.exponent, bitsOf(other)))
  return Math.sign(Number(scaled(left, right) - scaled(right, left)))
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
  const point = digits.length - scale
  return `${units < 0n ? '-' : ''}${digits.slice(0, point)}${scale > 0 ? '.' : ''}${digits.slice(point)}`
}

/** Scaling another number by a larger power of ten changes neither its order to `units` nor its divisibility by it. */
function bitsOf({ units }: Decimal): number {
  return units.toString(2).length
}

function powerOfTen(exponent: number): bigint {
  return 10n ** BigInt(Math.max(exponent, 0))
}

/** Big-endian two's complement, in the fewest bytes or in `size`. Null if `size` is too small. */
export function twosComplement(value: bigint, size?: number): Buffer | null {
  const needed = Math.floor((value < 0n ? ~value : value).toString(2).length / 8) + 1
  const length = size ?? needed
  return length < needed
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

/** A float as JSON, which has no NaN and no infinity, and whose printers drop the sign of zero. */
export function floatText(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`
  return Object.is(value, -0) ? '-0.0' : String(value)
}

/** The number with the fewest digits that is stored as the same 32-bit float. */
export function shortestFloat(value: number): number {
  for (let digits = 1; digits <= 9 && value !== 0; digits++) {
    const short = Number(value.toPrecision(digits))
    if (Math.fround(short) === value) return short
  }
  return value
}
