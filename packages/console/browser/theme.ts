// Selects the light or dark theme. It follows the system until the user chooses one.
import { signal } from '@preact/signals'

const STORAGE_KEY = 'streambus-theme'
const darkModeQuery = matchMedia('(prefers-color-scheme: dark)')

export const theme = signal<'light' | 'dark'>(currentTheme())

export function switchTheme(): void {
  localStorage.setItem(STORAGE_KEY, theme.value === 'dark' ? 'light' : 'dark')
  applyTheme()
}

function currentTheme(): 'light' | 'dark' {
  const choice = localStorage.getItem(STORAGE_KEY)
  return choice === 'light' || choice === 'dark' ? choice : darkModeQuery.matches ? 'dark' : 'light'
}

function applyTheme(): void {
  theme.value = currentTheme()
  document.documentElement.dataset['theme'] = theme.value
}

darkModeQuery.addEventListener('change', applyTheme)
applyTheme()
