namespace MiniMilvus.Rag.Answering;

/// <summary>
/// How the things that people ask for look in an English text, or in a German one whose everyday words were put into English.
/// </summary>
internal static class ValuePatterns
{
    private const string Numbers =
        @"(\d|\b(one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve|twenty|thirty|forty|fifty|sixty|hundred|thousand|half|once"
        + @"|twice|dozen|quarter|first|second|third|both|an?|each|every|per cent|nobody|none|no)\b)";

    private const string Calendar =
        "january|february|march|april|may|june|july|august|september|october|november|december"
        + "|jan|feb|mar|apr|jun|jul|aug|sept?|oct|nov|dec"
        + "|monday|tuesday|wednesday|thursday|friday|saturday|sunday|mon|tue|wed|thu|fri|sat|sun";

    // "12 kg", "half a mile", "two to six cm".
    private const string Measured = @"(?i)(\d|\b(one|two|three|four|five|six|seven|eight|nine|ten|twenty|half|an?)\b)[\d.,/ –-]*\s*";

    // Of a table's column: "Spacing (cm): 15", "Weight in kg: 3".
    private const string Column = @"|(\(|\bin )";
    private const string InColumn = @"\)?: *\d";

    // "9:00–13:00", "9 am to 1 pm"; "to 18 o'clock" is also the German "bis 18 Uhr".
    private const string OpeningHours =
        @"(\d\s*([ap]\.?m\.?|o'clock)?\s*[-–]|\bto)\s*\d{1,2}(:\d\d|([.:]\d\d)?\s*([ap]\.?m|o'clock))\b";

    // Within a house two digits do, where they are called so.
    public const string PhoneNumber =
        @"\d[\d\s/()-]{2,}\d|\b\d{3,}\b|(?i:\b(phone|telephone|tel|extension|ext|dial|ring|call)\b[.: ]*\d)";

    public const string InternetAddress = @"(?i)\S+@\S+|www\.|https?:";

    public const string Colour =
        @"(?i)\b(red|blue|green|yellow|black|white|gr[ea]y|brown|orange|pink|purple|violet|beige|ivory|cream|silver|gold(en)?|turquoise"
        + @"|navy|anthracite|transparent|multicolou?red|\w+-colou?red)(ish)?\b";

    public const string FoodEnergy = @"(?i)\d\s*(k?cal(ories)?|kilocalories|kj)\b|\b(k?cal|calories)\b[^.;]{0,20}\d";

    public const string Power = @"(?i)\d\s*(k?w|k?wh|(kilo)?watts?( hours?)?)\b|\bwatts?\b[^.;]{0,10}\d";

    public const string Year = @"\b(1[5-9]|20)\d\d\b";

    public const string Identifier = @"\d{3,}|\b(?=\w*[A-Z])(?=\w*\d)[\w/-]{3,}";

    public const string Temperature = @"(?i)°|degrees?|\d{2,3}\b";

    private const string Weights = "(kg|kilos?|kilograms?|g|grams?|pounds?|lbs?|ounces?|oz|tons?|tonnes?|t|stone)";

    public const string Weight = Measured + Weights + "(?![a-z])" + Column + Weights + InColumn;

    public const string Loudness = @"(?i)\b(db|decibels?|quiet|loud|silent)\b";

    public const string Speed = @"(?i)km/h|mph|\b(pace|speed|quick|fast|minutes|seconds|hours|days|weeks)";

    private const string Sizes =
        @"(mm|cm|m|km|\w*met(re|er)s?|miles?|yards?|f(oo|ee)t|ft|inch(es)?|m²|m2|m³|m3|sq|square|acres?|hectares?|ha"
        + "|minutes?|hours?|litres?|liters?|ml|cl|l|gallons?|gb|mb|tb|cubic)";

    public const string Size = Measured + $"({Sizes}|×|by|x|%|per cent)(?![a-z])" + Column + Sizes + InColumn;

    // "Suit 46, club jacket 62", as lists and chats have it.
    private const string PricedThing = $@"\b(?!({Calendar})\b)\p{{L}}[\p{{L}}-]{{2,}} \d+\b";

    public const string Money =
        @"(?i)[€$£¥₹]|\b(euros?|eur|dollars?|usd|bucks|pounds?|gbp|quid|pence|\d+p|francs?|chf|cents?|crowns?|kr|sek|nok|dkk|czk|kč"
        + @"|pln|z[lł]|z[lł]oty\w*|forints?|huf|lira|yen|rupees?|free|nothing)\b"
        + "|" + PricedThing + @", (\p{L}[\p{L}-]+ )?" + PricedThing
        + @"|(\b(is|was|are|were|has|have|of|for)|:) \d{1,3}([.,]\d{3})+\b"
        + @"|\b(price|fee|cost|rent|total|deposit|fine|pay|paid)s?\b[^.;]{0,40}\d|\b(was|for)( (only|just|about))? \d+\b(?! \w)"
        + @"|(?<!\b(at|by|from|to|until|till|before|after) )\b\d+[.,]\d\d\b(?! ?([ap]\.?m|o'clock|h\b))"
        + @"|\b\d+ (each|(an?|per|each|every) (hour|day|night|week|month|year|person|head|child|piece))\b";

    public const string Duration =
        $@"(?i)^(?=.*({Numbers}|until|always))"
        + @".*\b(seconds?|sec|minutes?|min|hours?|h|days?|weeks?|months?|years?|nights?|until|till|always|forever|from|overnight)\b"
        + @"|\b(all|the whole|half the|most of the) (day|morning|afternoon|evening|night|week|month|year|summer|winter)\b"
        + "|" + OpeningHours;

    public const string Moment = $"{Duration}|{Time}";

    public const string Time =
        $@"(?i)\b({Calendar})\b|\b\d{{1,2}}[:.]\d\d\b|\b(19|20)\d\d\b|\b\d+\s*(am|pm|h)\b|o'clock|\b\d{{1,2}}\.\d{{1,2}}\."
        + @"|\b(days?|weeks?|months?|years?|hours?|minutes?|morning|noon|afternoon|evening|night|midnight|spring|summer|autumn|winter"
        + @"|daily|weekly|monthly|yearly|today|tomorrow|dates?|weekends?|christmas|easter|always|never"
        + @"|before|after|until|once|as soon|when|while"
        + @"|at once|(at|by|past|between|from) \d+|half past|the \d{1,2}(st|nd|rd|th)(?! floor))\b";

    /// <summary>A time of day.</summary>
    public const string Clock =
        @"(?i)\b\d{1,2}[:.]\d\d\b|\b\d{1,2} ?([ap]\.?m|h)\b|o'clock|\b\d{1,2} ?[-–] ?\d{1,2}\b"
        + @"|\b(noon|midday|midnight|sunrise|sunset|dawn|dusk|dark|half past|quarter (past|to)|24 hours|day and night|any time|always)\b"
        + @"|\b(at|by|from|to|until|till|before|after|past|between|around|about)( about| around)?"
        + @" (\d{1,2}|one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve)\b"
        + @"(?! (?-i:\p{Lu})|[ -](minutes?|hours?|days?|weeks?|months?|years?|people|persons|guests|kids|children|members))"
        + @"|\b(time|opens?|closes?|starts?|begins?|ends?|from|until)[^;:]{0,12}: ?\d{1,2}\b";

    public const string Frequency =
        @"(?i)\b(an?|every|each|per|once|twice|times|daily|weekly|monthly|yearly|always|never|fortnightly|annual\w*|after"
        + @"|(mon|tues|wednes|thurs|fri|satur|sun)days?|all \w+ (minute|hour|day|week|month|year)s?)\b";

    public const string Number = "(?i)" + Numbers;

    // A capital letter within a sentence begins a name; "Jasper makes" begins with one.
    public const string Person =
        @"\b(?i:mr|mrs|ms|miss|dr|prof|woman|man|aunt|auntie|uncle|grandad|grandpa|granny|sister|brother|mother|mum|father|neighbour|wife"
        + "|director|manager|doctor|boss|member"
        + "|husband|farmer|captain|pastor|teacher|trainer|owner|landlord|landlady|company|firm|team|office|service|class|school|parents"
        + @"|members|everybody|everyone|nobody|somebody|we|us|you)\b|\(\p{Lu}|\d{4}"
        + @"|^\p{Lu}\p{Ll}+( \p{Lu}\p{Ll}+)?: " // "Colin: order the paint", as minutes say it
        + $@"|(?<=[\w,;:)–-] )(?!(?i:{Calendar})\b)\p{{Lu}}\p{{Ll}}+"
        + @"|(^|(?<=[.!?] ))(?!(The|These|Those|All|Some|Our|Your|My|No|If|In|At|On|For|Two|Three"
        + @"|He|She|It|They|There)\b)\p{Lu}\w+ (\w+s|got|had|will|can)\b";

    // "On the 21st", "at 4" and "in May" are times; "at 4 Mill Lane" is a place.
    public const string Place =
        $@"(?i)\b((in|at|on|into|from|to|by|between)\b(?! (the )?(\d+(st|nd|rd|th)\b|\d+([:.]\d+)?(?! (?-i:\p{{Lu}}))\b|({Calendar})\b))"
        + "|(behind|beside|under|below|above|near|left of|right of|next to|opposite|outside|inside|round"
        + @"|www|number|room|street|road|lane|floor|shelf|place|location|region|country|town|city|here|there|where)\b)";
}
