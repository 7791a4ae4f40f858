/** Rendered in UTC. The page's script converts it to the reader's time zone. */
export const Time = ({ at }: { readonly at: string | number }) => {
  const iso = new Date(at).toISOString();
  return <time datetime={iso}>{`${iso.slice(0, 10)} ${iso.slice(11, 19)} UTC`}</time>;
};

const TIME = /(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC)/;

/** Renders a message, formatting its times like all others on the page. */
export const Timed = ({ text }: { readonly text: string }) => (
  <>{text.split(TIME).map((piece, i) => (i % 2 === 1 ? <Time at={piece.replace(' UTC', 'Z')} /> : piece))}</>
);
