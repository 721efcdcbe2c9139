using System.Text.RegularExpressions;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Import.Values;

/// <summary>
/// Reads the numbers that one file has as text, where they may have a decimal comma or thousands separators.
/// <para>
/// "0,25" and "1.234,5" can be read in only one way, but "1,234" and "1.234" in two. Such a mark is read as a decimal mark, and
/// <see cref="RequireUnambiguous"/> fails the import if the other numbers of the file do not support that reading. The check can wait for
/// the end of the file, because no row is visible before then (S12).
/// </para>
/// </summary>
/// <param name="decimalMark">The option <c>decimal</c>. If it is set, no number is ambiguous.</param>
internal sealed partial class TextNumbers(char? decimalMark)
{
    private readonly Dictionary<(string Name, bool IsList), Column> _columns = [];

    /// <summary>Whether the file's format implies decimal points. CSV with a separator other than the comma does not.</summary>
    public bool ImpliesPoint { get; set; } = true;

    /// <summary>The current line of a CSV file, for error messages.</summary>
    public long? Line { get; set; }

    /// <summary>As JSON, <c>[1,200, 3,400]</c> and <c>[0,5, 1,5]</c> would have four elements.</summary>
    public static void RequireOneSeparator(string list)
    {
        if (list.Contains(", ", StringComparison.Ordinal) && CommaInNumber().IsMatch(list))
        {
            throw new FormatException($"expected a list without commas inside its numbers, found '{FileValue.Shorten(list)}'; "
                + "use decimal points, no thousands separators, and the same spacing after every comma");
        }
    }

    /// <summary>Rewrites a number in plain notation. Returns other text unchanged.</summary>
    /// <param name="isInList">The number is part of a longer text. Writers use decimal points there, whatever they use elsewhere.</param>
    public string Normalize(string text, FieldSchema field, bool isInList)
    {
        if (!_columns.TryGetValue((field.Name, isInList), out var column))
        {
            _columns[(field.Name, isInList)] = column = new Column(field.Name, ScalarValues.IsInteger(field.DataType), isInList);
        }

        var number = text.Trim().Replace('\u2212', '-');
        var declared = isInList && decimalMark == ',' ? null : decimalMark;
        if (!number.AsSpan().TrimStart("+-").ContainsAnyExceptInRange('0', '9'))
        {
            column.HasWholeNumber = true;
            return number;
        }

        if (Doubtful().IsMatch(number))
        {
            if (declared is null)
            {
                column.AddDoubtful(new Cell(Line, text.Trim()));
            }

            return declared is null || declared == number[^4] ? number.Replace(',', '.') : number.Remove(number.Length - 4, 1);
        }

        if (Unambiguous().Match(number) is not { Success: true } match)
        {
            return number;
        }

        var group = match.Groups["group"].Value;
        if (group switch { "." => ",", "," => ".", _ => match.Groups["mark"].Value } is [var mark])
        {
            column.Marks.Add(declared is null || declared == mark ? mark : throw new FormatException(
                $"expected the decimal mark '{declared}' of the option 'decimal', found '{FileValue.Shorten(text)}'"));
        }

        return (group.Length == 0 ? number : number.Replace(group, "", StringComparison.Ordinal)).Replace(',', '.');
    }

    public void RequireUnambiguous()
    {
        var inFile = _columns.Values.Where(c => !c.IsList).SelectMany(c => c.Marks).ToHashSet();
        foreach (var column in _columns.Values)
        {
            if (column.Doubtful.Values.FirstOrDefault(c => !IsDecimal(c.Mark, column, column.IsList ? column.Marks : inFile)) is { } cell)
            {
                throw new FormatException($"{(cell.Line is null ? "" : $"line {cell.Line}, ")}'{column.Name}': {cell.Ambiguity}");
            }
        }
    }

    /// <summary>The rules of "Numbers in text" in docs/import.md.</summary>
    private bool IsDecimal(char mark, Column column, HashSet<char> inFile)
    {
        // A writer that pads 1.25 to 1.250 also writes 980 as 980.000.
        var suggestsThousands = column.IsInteger || (column.HasTrailingZero && column.HasWholeNumber);
        var isImplied = mark == '.' && (ImpliesPoint || column.IsList) && column.HasFraction;
        return inFile.All(other => other == mark) && (column.Marks.Count > 0 || (!suggestsThousands && (inFile.Count > 0 || isImplied)));
    }

    [GeneratedRegex(@"^[+-]?[1-9][0-9]{0,2}[.,][0-9]{3}\z")]
    private static partial Regex Doubtful();

    [GeneratedRegex("""
        ^[+-]?(?:
            [0-9]*(?<mark>[.,])[0-9]+(?:[eE][+-]?[0-9]+)?
          | [1-9][0-9]{0,2}(?<group>[.,'\u2019\p{Zs}])[0-9]{3}(?:\k<group>[0-9]{3})*(?:(?!\k<group>)(?<mark>[.,])[0-9]+)?
        )\z
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Unambiguous();

    [GeneratedRegex("(?<![.0-9eE+-])[+-]?[0-9]+,[0-9]")]
    private static partial Regex CommaInNumber();

    private sealed record Cell(long? Line, string Text)
    {
        public char Mark => Text[^4];

        public string Ambiguity => $"the number '{Text}' is ambiguous, because '{Mark}' can separate decimals or thousands; "
            + $"write {Text}0 or {Text.Remove(Text.Length - 4, 1)}, or set the option 'decimal' to the file's decimal mark";
    }

    private sealed record Column(string Name, bool IsInteger, bool IsList)
    {
        /// <summary>The decimal marks that its unambiguous numbers show.</summary>
        public HashSet<char> Marks { get; } = [];

        /// <summary>The first doubtful number with each mark.</summary>
        public Dictionary<char, Cell> Doubtful { get; } = [];

        public bool HasWholeNumber { get; set; }

        public bool HasTrailingZero { get; private set; }

        /// <summary>Some doubtful number does not end in 000.</summary>
        public bool HasFraction { get; private set; }

        public void AddDoubtful(Cell cell)
        {
            Doubtful.TryAdd(cell.Mark, cell);
            HasTrailingZero |= cell.Text.EndsWith('0');
            HasFraction |= !cell.Text.EndsWith("000", StringComparison.Ordinal);
            if (IsInteger && HasFraction)
            {
                throw new FormatException(cell.Ambiguity);
            }
        }
    }
}
