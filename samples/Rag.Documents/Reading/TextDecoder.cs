using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Decodes text files. It tries a byte-order mark, UTF-16 and UTF-32 by their zero bytes, UTF-8, the declared encoding, and finally
/// <see cref="LegacyEncoding"/>.
/// </summary>
internal static partial class TextDecoder
{
    private const string NotText = "not text, despite its extension";
    private const string InvalidBytes = "some bytes could not be decoded and appear as U+FFFD";
    private const int HeadBytes = 8192;
    private const int StrayControls = 3;
    private const int Latin1 = 28591;
    private const int Ascii = 20127;
    private const int Windows1252 = 1252;

    static TextDecoder() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    /// <param name="declared">The encoding that the file declares, if any.</param>
    public static string Decode(byte[] bytes, string? declared = null) => DecodeVerbatim(bytes, declared).Normalized;

    /// <summary>Like <see cref="Decode"/>, but removes only the byte-order mark.</summary>
    public static SourceText DecodeVerbatim(byte[] bytes, string? declared = null)
    {
        if (StartsAsBinary(bytes))
        {
            throw new UnreadableFileException(NotText);
        }
        var text = DecodeMarked(bytes) ?? DecodeWide(bytes) ?? DecodeUtf8(bytes) ?? DecodeDeclared(bytes, declared);
        var source = text is null ? DecodeLegacy(bytes)
            : new(text) { Warning = text.Contains('\uFFFD', StringComparison.Ordinal) && !Utf8.IsValid(bytes) ? InvalidBytes : null };
        return IsBinary(source.Verbatim) ? throw new UnreadableFileException(NotText) : source;
    }

    /// <summary>Removes terminal escape sequences and converts line endings to LF. As in editors, a form feed ends no line.</summary>
    public static string Normalize(string text) =>
        TerminalCodes().Replace(text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n'), "");

    public static bool StartsAsBinary(byte[] bytes)
    {
        var head = bytes[..Math.Min(bytes.Length, HeadBytes)];
        return IsBinary(DecodeMarked(head) ?? DecodeWide(head) ?? Encoding.UTF8.GetString(head));
    }

    private static string? DecodeMarked(byte[] bytes)
    {
        (byte[] Mark, Encoding Encoding)[] marks =
        [
            ([0xEF, 0xBB, 0xBF], Encoding.UTF8),
            ([0xFF, 0xFE, 0, 0], Encoding.UTF32),
            ([0, 0, 0xFE, 0xFF], new UTF32Encoding(bigEndian: true, byteOrderMark: true)),
            ([0xFF, 0xFE], Encoding.Unicode),
            ([0xFE, 0xFF], Encoding.BigEndianUnicode),
        ];
        foreach (var (mark, encoding) in marks)
        {
            if (bytes.AsSpan().StartsWith(mark))
            {
                return encoding.GetString(bytes.AsSpan(mark.Length));
            }
        }
        return null;
    }

    private static string? DecodeWide(byte[] bytes)
    {
        Span<int> zeros = stackalloc int[4];
        for (var i = 0; i < bytes.Length; i++)
        {
            zeros[i % 4] += bytes[i] == 0 ? 1 : 0;
        }
        // A text in any script has spaces and line ends, each with a zero byte; in other files zeros are stray.
        if ((zeros[0] + zeros[1] + zeros[2] + zeros[3]) * 50 < bytes.Length)
        {
            return null;
        }
        var fourth = Math.Max(1, bytes.Length / 4);
        var encoding = (zeros[0] + zeros[2], zeros[1] + zeros[3]) switch
        {
            _ when zeros[2] > fourth * 0.9 && zeros[3] > fourth * 0.9 => Encoding.UTF32,
            _ when zeros[0] > fourth * 0.9 && zeros[1] > fourth * 0.9 => new UTF32Encoding(bigEndian: true, byteOrderMark: false),
            var (even, odd) when odd > even * 8 => Encoding.Unicode,
            var (even, odd) when even > odd * 8 => Encoding.BigEndianUnicode,
            _ => null,
        };
        return encoding?.GetString(bytes);
    }

    // A few invalid bytes are tolerated: other encodings rarely form valid multibyte sequences.
    private static string? DecodeUtf8(byte[] bytes)
    {
        var text = Encoding.UTF8.GetString(bytes);
        if (Utf8.IsValid(bytes))
        {
            return text;
        }
        var (bad, good) = (0, 0);
        foreach (var c in text)
        {
            bad += c == '\uFFFD' ? 1 : 0;
            good += c >= 0x80 && c != '\uFFFD' ? 1 : 0;
        }
        return bad * 2 <= good ? text : null;
    }

    private static string? DecodeDeclared(byte[] bytes, string? name)
    {
        if (name is null)
        {
            return null;
        }
        try
        {
            var encoding = Encoding.GetEncoding(name);
            // As browsers do: pages that say ISO 8859-1 or ASCII have euro signs and curly quotes.
            encoding = encoding.CodePage is Latin1 or Ascii ? Encoding.GetEncoding(Windows1252) : encoding;
            return encoding is UTF8Encoding or UnicodeEncoding ? null : encoding.GetString(bytes);
        }
        catch (ArgumentException)
        {
            // Unknown name: detect the encoding instead.
            return null;
        }
    }

    // Every guess is reported, because a wrong code page can yield plausible words: Lithuanian "Eglė" reads as "Eglë".
    private static SourceText DecodeLegacy(byte[] bytes) => LegacyEncoding.Detect(bytes) switch
    {
        { } guess => new(guess.GetString(bytes))
        {
            Warning = $"the encoding was guessed ({guess.WebName}), so non-ASCII characters may be wrong: save it as UTF-8",
        },
        _ when bytes.Count(b => b >= 0x80) * 100L < bytes.Length => new(Encoding.UTF8.GetString(bytes)) { Warning = InvalidBytes },
        _ => throw new UnreadableFileException("unknown text encoding: save it as UTF-8"),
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
