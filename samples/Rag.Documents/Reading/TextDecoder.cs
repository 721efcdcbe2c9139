using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using UtfUnknown;

namespace MiniMilvus.Rag.Reading;

/// <summary>Decodes text files: by their byte-order mark, as valid UTF-8, as declared, or as UTF.Unknown detects.</summary>
internal static partial class TextDecoder
{
    private const string NotText = "not text, despite its extension";
    private const string UnknownEncoding = "unknown text encoding: save it as UTF-8";
    private const string InvalidBytes = "some bytes could not be decoded and appear as U+FFFD";
    private const int HeadBytes = 8192;
    private const int StrayControls = 3;

    static TextDecoder() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    /// <param name="declared">The encoding that the file declares, if any.</param>
    public static string Decode(byte[] bytes, string? declared = null) => DecodeVerbatim(bytes, declared).Normalized;

    /// <summary>Like <see cref="Decode"/>, but removes only the byte-order mark.</summary>
    public static SourceText DecodeVerbatim(byte[] bytes, string? declared = null)
    {
        if (StartsAsBinary(bytes))
        {
            // Text with zero bytes between its letters is UTF-16 or UTF-32 without a byte-order mark.
            throw new UnreadableFileException(StartsAsBinary([.. bytes.Take(HeadBytes).Where(b => b != 0)]) ? NotText : UnknownEncoding);
        }
        // The detector takes short UTF-8 text for a legacy code page, and ASCII with terminal codes for ISO 2022.
        var source = Utf8.IsValid(bytes) ? new SourceText(Read(bytes, Encoding.UTF8))
            : Named(declared) is { } encoding ? DecodeAs(bytes, encoding)
            : Detect(bytes);
        return IsBinary(source.Verbatim) ? throw new UnreadableFileException(NotText) : source;
    }

    /// <summary>Removes terminal escape sequences and converts line endings to LF. As in editors, a form feed ends no line.</summary>
    public static string Normalize(string text) =>
        TerminalCodes().Replace(text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n'), "");

    public static bool StartsAsBinary(byte[] bytes) => IsBinary(Read(bytes[..Math.Min(bytes.Length, HeadBytes)], Encoding.UTF8));

    /// <summary>A byte-order mark overrides the encoding.</summary>
    private static string Read(byte[] bytes, Encoding encoding)
    {
        using var reader = new StreamReader(new MemoryStream(bytes), encoding, detectEncodingFromByteOrderMarks: true);
        return reader.ReadToEnd();
    }

    private static SourceText DecodeAs(byte[] bytes, Encoding encoding, string? detected = null)
    {
        // By default, a code page replaces an invalid byte with a question mark.
        var replacement = new DecoderReplacementFallback("\uFFFD");
        var text = Read(bytes, Encoding.GetEncoding(encoding.CodePage, encoding.EncoderFallback, replacement));
        var warning = text.Contains('\uFFFD', StringComparison.Ordinal) ? InvalidBytes : null;
        return new(text) { Warning = warning, DetectedEncoding = detected };
    }

    private static SourceText Detect(byte[] bytes)
    {
        // The classic Mac code pages are obsolete, and outscore Windows-1252 on English with curly apostrophes.
        var best = CharsetDetector.DetectFromBytes(WithoutAmounts(bytes)).Details?
            .Where(candidate => candidate.Encoding is { } known && !known.WebName.Contains("mac", StringComparison.Ordinal))
            .MaxBy(candidate => candidate.Confidence) ?? throw new UnreadableFileException(UnknownEncoding);
        if (best.HasBOM)
        {
            return DecodeAs(bytes, best.Encoding);
        }
        var encoding = AsInBrowsers(best.Encoding);
        return DecodeAs(bytes, encoding, encoding.WebName);
    }

    /// <summary>
    /// Replaces each digit after a non-ASCII byte by a space. The detector takes "£25" for the start of a four-byte character, and then
    /// has no other candidate than GB18030. Real characters of that kind, which start below 0x96, are kept.
    /// </summary>
    private static byte[] WithoutAmounts(byte[] bytes)
    {
        var sample = bytes.ToArray();
        for (var i = 0; i < sample.Length; i++)
        {
            if (sample.AsSpan(i) is [> 0x80 and < 0x96, >= (byte)'0' and <= (byte)'9', > 0x80, >= (byte)'0' and <= (byte)'9', ..])
            {
                i += 3;
            }
            else if (sample.AsSpan(i) is [>= 0x80, >= (byte)'0' and <= (byte)'9', ..])
            {
                sample[i + 1] = (byte)' ';
            }
        }
        return sample;
    }

    /// <returns>Null if the name is missing or unknown.</returns>
    private static Encoding? Named(string? name)
    {
        try
        {
            return name is null ? null : AsInBrowsers(Encoding.GetEncoding(name));
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    /// <summary>The substitutions of the WHATWG standards. Text labeled ISO 8859-1 has euro signs and curly quotes.</summary>
    private static Encoding AsInBrowsers(Encoding encoding) => encoding.WebName switch
    {
        "us-ascii" or "iso-8859-1" => Encoding.GetEncoding("windows-1252"),
        "iso-8859-9" => Encoding.GetEncoding("windows-1254"),
        "utf-16" or "utf-16BE" => Encoding.UTF8, // A declaration that can be read as ASCII is not in UTF-16.
        _ => encoding,
    };

    // Bell through carriage return and escape occur in terminal logs, and 1C to 1F separate fields.
    private static bool IsBinary(string text)
    {
        var controls = 0;
        foreach (var c in text)
        {
            controls += c is < '\a' or (> '\r' and < '\u001A') ? 1 : 0;
        }
        return controls > Math.Max(StrayControls, text.Length / 200);
    }

    /// <summary>Colors and cursor movements in terminal logs.</summary>
    [GeneratedRegex(@"\e\[[0-9;?]*[A-Za-z]")]
    private static partial Regex TerminalCodes();
}
