// A canvas cannot use CSS variables, so a color is read from an element that has it.
let sample: HTMLElement | undefined

/** colourOf returns the current color of a CSS variable. */
export function colourOf(name: string, opacity = 1): string {
  if (!sample) {
    sample = document.createElement('span')
    sample.hidden = true
    document.body.append(sample)
  }
  sample.style.color = `var(--${name})`
  const colour = getComputedStyle(sample).color
  return opacity === 1 ? colour : colour.replace(/^rgb\((.*)\)$/, `rgba($1, ${opacity})`)
}
