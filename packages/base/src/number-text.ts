// Detects numbers whose value depends on the writer's locale.

/** Describes both readings of a number such as 1.500, whose separator may group thousands; null for other text. */
export function numberAmbiguity(text: string): string | null {
  const [, whole, fraction] = /^\+?([1-9]\d{0,2})[.,](\d{3})$/.exec(text.trim()) ?? []
  if (whole === undefined) return null
  return `it could mean ${Number(`${whole}.${fraction}`)} or ${whole}${fraction}: write it without a separator`
}
