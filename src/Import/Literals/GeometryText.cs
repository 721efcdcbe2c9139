using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using NetTopologySuite.IO;

namespace MiniMilvus.Import.Literals;

/// <summary>
/// Validates well-known text (WKT) and converts it to the stored form of a Geometry: upper-case keywords, single spaces, and numbers that
/// keep their exact value, as in <c>LINESTRING (1 2, 3 4.5)</c>. Query nodes rely on that form.
/// </summary>
internal static partial class GeometryText
{
    public const int LengthMax = 4 << 20;

    /// <summary>Levels of parentheses. The WKT reader is recursive.</summary>
    public const int DepthMax = 32;

    /// <summary>Spatial predicates multiply coordinates, and the products must be finite.</summary>
    private const double CoordinateMax = 1e100;

    /// <summary>Throws <see cref="FormatException"/>.</summary>
    public static string Normalize(string text)
    {
        var normalized = Rewrite(CheckLength(text));
        try
        {
            new WKTReader().Read(CheckLength(normalized));
            return normalized;
        }
        catch (Exception e) when (e is ParseException or ArgumentException)
        {
            throw new FormatException($"expected a geometry in WKT, found {Excerpt.Of(text)}: {Excerpt.Of(e.Message)}", e);
        }
    }

    /// <summary>Also rejects what the WKT reader would accept: trailing text, NaN, infinity, an SRID and unbounded nesting.</summary>
    private static string Rewrite(string text)
    {
        var to = new StringBuilder(text.Length);
        var (depth, isComplete) = (0, false);
        foreach (var match in Token().EnumerateMatches(text))
        {
            var token = text.AsSpan(match.Index, match.Length);
            if (isComplete)
            {
                throw Excerpt.Unexpected("the end of the WKT", text.AsSpan(match.Index));
            }

            depth += token is "(" ? 1 : token is ")" ? -1 : 0;
            if (depth > DepthMax)
            {
                throw Excerpt.Unexpected($"at most {DepthMax} levels of parentheses in WKT", text);
            }

            to.Append(to.Length == 0 || to[^1] == '(' || token is ")" or "," ? "" : " ");
            to.Append(token is "(" or ")" or "," ? token : Keyword().IsMatch(token) ? token.ToString().ToUpperInvariant() : Number(token));
            isComplete = depth <= 0 && (token is ")" || token.Equals("EMPTY", StringComparison.OrdinalIgnoreCase));
        }

        return isComplete ? to.ToString() : throw Excerpt.Unexpected("a complete geometry in WKT such as POINT (13.4 52.5)", text);
    }

    private static ReadOnlySpan<char> Number(ReadOnlySpan<char> token)
    {
        if (!double.TryParse(token, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) || !(Math.Abs(value) <= CoordinateMax))
        {
            throw Excerpt.Unexpected("a WKT keyword or a number between -1e100 and 1e100", token);
        }

        // 0.00001 is not turned into 1E-05.
        var shortest = value.ToString("R", CultureInfo.InvariantCulture);
        return shortest.Contains('E', StringComparison.Ordinal) && !token.Contains('\0') ? token : shortest;
    }

    private static string CheckLength(string text) => text.Length <= LengthMax
        ? text
        : throw new FormatException($"expected at most {LengthMax} characters of WKT, found {text.Length}");

    [GeneratedRegex(@"[(),]|[^(), \t\r\n]+")]
    private static partial Regex Token();

    [GeneratedRegex(@"^(((MULTI)?(POINT|LINESTRING|POLYGON)|GEOMETRYCOLLECTION)Z?M?|ZM?|M|EMPTY)\z",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture)]
    private static partial Regex Keyword();
}
