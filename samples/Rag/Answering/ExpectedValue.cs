using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Answering;

/// <summary>
/// The kind of thing that a question asks for: "how much does it cost" wants money, "who" a person, "how heavy" a weight.
/// A sentence without one hardly answers it.
/// </summary>
internal sealed partial class ExpectedValue
{
    /// <summary>Questions by their words, in English, and what answers them. The first that fits counts.</summary>
    private static readonly (Regex Question, ExpectedValue Value)[] Kinds =
    [
        // "Where is the serial number?" and "Who keeps the website?" ask for neither.
        Kind(@"^\W*where\b(?!.*\b(write|send|e-?mail|reach)\b)", ValuePatterns.Place),
        Kind(@"^\W*who\b(?!.*\b(write|send|e-?mail|reach|number)\b)", ValuePatterns.Person),
        Kind(
            @"phone number|telephone|\bextension\b|number (do|can|should) i (call|ring|dial)|\bfax\b|\bnumber of the (?!people)\w+",
            ValuePatterns.PhoneNumber),
        // "Can I cancel by e-mail?" asks for no address, "Can I reach you by e-mail?" does. German has "E-e-mail" here.
        Kind(
            @"^(?!\W*(when|how (long|often|soon|quickly))\b)"
            + @"(?!\W*(how )?(can|could|may|must|should|will|do|does|is|are)\b(?!.*\b(reach|contact|write|ask|address)\b)"
            + @".*\b(by|via|for|to|my) (e-)?e-?mail).*\b(e-?mail|website|web address)",
            ValuePatterns.InternetAddress),
        Kind(@"\b(what|which)( \w+)? colou?rs?\b|what('s| is) the colou?r\b", ValuePatterns.Colour),
        Kind(@"how many (k?cal\b|(kilo)?calories)", ValuePatterns.FoodEnergy),
        Kind(@"how much (power|electricity|energy)\b(?!.*\b(costs?|pay)\b)", ValuePatterns.Power),
        Kind(@"\b(what|which) year\b", ValuePatterns.Year),
        Kind(@"\b(serial|account|policy|order|customer|member|licen[cs]e|tax|model) (number|no\b)|\biban\b", ValuePatterns.Identifier),
        Kind(@"\bhow (hot|cold|warm)\b|temperature", ValuePatterns.Temperature),
        Kind(@"how heavy|\bweighs?\b|how much weight", ValuePatterns.Weight),
        Kind("how loud", ValuePatterns.Loudness),
        Kind(@"how fast\b", ValuePatterns.Speed),
        Kind(@"how far (ahead|in advance|back)\b", ValuePatterns.Moment),
        Kind(@"how much (do|does|did)\b.*\b(feed|fed|eat|drink|add|hold)\b(?!.*\bcosts?\b)", ValuePatterns.Number),
        Kind(
            @"how much (is|are|for|was|were|does|do|did|would|will)\b(?! included)"
            + @"|^(?!.*\b(who|when|where|why|how long|how do|can i|do i have|what('s| is| are)( \w+)? included|included in"
            + @"|in (the )?\w+ included|(prices?|fees?|rent) (include|cover))\b)(?=.*(how much|what|how high|how expensive|price|cost))"
            + @".*\b(prices?|costs?|fees?|fine|deposit|charged?|pay|paid|expensive|rent)\b",
            ValuePatterns.Money),
        Kind(
            @"how (far|high|tall|deep|wide|thick|big|large|steep|small)\b|square met|what size"
            + @"|how long is the (boat|ship|room|hall|road|track|rope|cable|wire|tunnel|bridge|building|river|pool|garden)\b"
            + "(?! (open|closed|shut|free|booked))",
            ValuePatterns.Size),
        Kind(@"how (quick|quickly|soon)\b", ValuePatterns.Moment),
        Kind(
            @"how long\b|how many (more |other )?(seconds|minutes|hours|days|weeks|months|years|nights)",
            ValuePatterns.Duration),
        Kind(@"\b(what|which) time\b(?! of (the )?year)|how (much|many) o'clock", ValuePatterns.Clock),
        // "May I stand when the bus stops?" asks for no time.
        Kind(
            @"\bwhen('s| (is|are|was|were|do|does|did|will|can|could|may|should|must|have|has|had|would|am)\b)"
            + @"|^\W*((hi|hello|hey|ok|so|and|or|but|also|please|since|until|till|by|from)\W+)*when\b"
            + @"(?! (i|you|we|they|he|she|it|the|an?|my|your|our|this|that)\b)"
            + @"|\b(know|says?|said|tell|told|remember|forgot|idea|wonder) ((me|us|you) )?when\b"
            + "|what time|(which|what) (day|date|month|year|time|weekday)|how late|how early",
            ValuePatterns.Time),
        Kind("how often", ValuePatterns.Frequency),
        Kind(@"how (many|much|old|strong)\b|number of|percent", ValuePatterns.Number),
        Kind(@"\bwho(se|m)?\b|\bwho's|whats? .*\bnames?\b|\bcalled\b|which (company|person|guest|teacher)", ValuePatterns.Person),
        Kind(@"\bwhere\b|\bwhere's|which (room|floor|street)|address", ValuePatterns.Place),
    ];

    private readonly Regex _pattern;

    private ExpectedValue(string pattern) => _pattern = new Regex(pattern, RegexOptions.Singleline | RegexOptions.CultureInvariant);

    /// <param name="question">In English.</param>
    public static ExpectedValue? Of(string question) => Kinds.FirstOrDefault(k => k.Question.IsMatch(question)).Value;

    /// <param name="text">In English. When a message was written is not what it says.</param>
    public bool IsIn(string text) => _pattern.IsMatch(Stamp().Replace(text, ""));

    private static (Regex Question, ExpectedValue Value) Kind(string question, string value) =>
        (new Regex(question, RegexOptions.IgnoreCase | RegexOptions.Singleline | RegexOptions.CultureInvariant), new ExpectedValue(value));

    // "[14/03/2025, 21:05:10] Connie: …", "Date: Tue, 3 Sep 2024 21:14" and "On 2 Sep 2024, at 19:40, Ben wrote:".
    [GeneratedRegex(
        @"\[?\b\d{1,4}[./-]\d{1,2}[./-]\d{2,4},? \d{1,2}[:.]\d\d([:.]\d\d)?( ?[AaPp][Mm])?(\]| -) (?=\p{Lu}\p{Ll}[^:;]{0,28}: )"
        + @"|\[\d{1,2} \p{L}{3,9} \d{4} \d\d:\d\d\]"
        + @"|\b([Dd]ate|[Ss]ent|[Ss]end): (\p{L}+, )?\d{1,2}\.? \p{L}{3,9} \d{4}( at|,)? \d{1,2}:\d\d(:\d\d)?"
        + @"|\b[Oo]n [^;:]{5,40}\d{1,2}:\d\d[^;:]{0,60}\bwr(ote|ites?)\b")]
    private static partial Regex Stamp();
}
