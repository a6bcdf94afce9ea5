// Separates the listeners of clients from the one that serves the followers on other brokers.
export function clientListeners<T extends { readonly isInterBroker?: boolean }>(listeners: readonly T[]): T[] {
  return listeners.filter(({ isInterBroker = false }) => !isInterBroker)
}
