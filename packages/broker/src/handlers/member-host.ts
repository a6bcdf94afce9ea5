// Formats the address of a group member as Kafka does.
/** The prefix that Node gives the address of an IPv4 client on a dual-stack listener. */
const MAPPED_IPV4 = /^::ffff:(?=[\d.]+$)/i

/**
 * Formats a group member's address as Kafka stores and reports it, like Java's InetAddress: with a leading slash, at
 * which tools split, and without the IPv4-mapped prefix. Unlike in Java, IPv6 keeps its short form.
 */
export function memberHost(clientHost: string): string {
  return `/${clientHost.replace(MAPPED_IPV4, '')}`
}
