// Elements and words. Whatever comes from the server or from users becomes text, never markup.

export function element(name, properties = {}, ...children) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(properties)) {
    if (value === undefined || value === null) continue;
    if (key in made) made[key] = value;
    else made.setAttribute(key, value);
  }
  made.append(...children.filter(child => child !== null && child !== undefined));
  return made;
}

export const count = number => number.toLocaleString('en-US');

export const plural = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;

/** A segment keeps its deleted and replaced rows until a compaction. */
export function rowsOf({ rows, deleted }) {
  if (rows === undefined) return 'an unknown number of rows';
  if (deleted === undefined) return `${plural(rows, 'row')}, counting any deleted`;
  return deleted > 0 ? `${plural(rows, 'row')}, ${count(deleted)} of them deleted` : plural(rows, 'row');
}

export function bytes(number) {
  const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  for (; number >= 1024 && unit < units.length - 1; unit++) number /= 1024;
  return `${unit === 0 || number >= 100 ? Math.round(number) : number.toFixed(1)} ${units[unit]}`;
}

export function duration(milliseconds) {
  const size = Math.abs(milliseconds);
  if (size < 1) return `${Math.round(milliseconds * 1000)} µs`;
  if (size < 100) return `${milliseconds.toFixed(1)} ms`;
  if (size < 1000) return `${Math.round(milliseconds)} ms`;
  if (size < 100_000) return `${(milliseconds / 1000).toFixed(1)} s`;
  return `${Math.round(milliseconds / 60_000)} min`;
}

export const clock = milliseconds => new Date(milliseconds).toLocaleTimeString('en-GB') + '.' + String(Math.floor(milliseconds) % 1000).padStart(3, '0');
