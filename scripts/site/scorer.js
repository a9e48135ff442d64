// Ranks the results of the search. The numbers are Sphinx's defaults, and `score` is our addition.
var Scorer = {
  objNameMatch: 11,
  objPartialMatch: 6,
  objPrio: { 0: 15, 1: 5, 2: -5 },
  objPrioDefault: 0,
  title: 15,
  partialTitle: 7,
  term: 5,
  partialTerm: 2,

  // Sphinx counts only the best word of a query. This counts each word that the title has, and prefers a title with the same
  // first word. So the row `restore: --disk` comes before a page about disks.
  score: ([_page, title, _anchor, _description, score]) => {
    const stems = (text) => splitQuery(text.toLowerCase()).map((word) => new Stemmer().stemWord(word));
    const inQuery = stems(new URLSearchParams(window.location.search).get("q")).filter((stem) => !stopwords.includes(stem));
    const inTitle = stems(title);
    const shared = inQuery.filter((stem) => inTitle.includes(stem));
    return score + 10 * shared.length + (inQuery[0] === inTitle[0] ? 1 : 0);
  },
};
