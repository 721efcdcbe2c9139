using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using MimeKit;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads email (.eml): subject, addresses, date, body and attached documents, followed by the raw headers.</summary>
internal static partial class MailReader
{
    /// <summary>The nesting limit for attached messages.</summary>
    private const int DepthMax = 8;

    static MailReader() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    public static DocumentView Read(string name, byte[] bytes) => Read(name, bytes, depth: 0);

    /// <summary>The attached text files, including those of attached messages.</summary>
    public static List<(string Name, byte[] Bytes)> TextAttachments(byte[] bytes, int depth = 0)
    {
        List<(string, byte[])> files = [];
        try
        {
            using var mail = Load(bytes);
            using var parts = new MimeIterator(mail);
            while (depth <= DepthMax && parts.MoveNext())
            {
                if (parts.Current is MimePart { FileName: { } name } file && BytesOf(file) is var content)
                {
                    files.AddRange(DocumentReader.IsMail(name) ? TextAttachments(content, depth + 1)
                        : TextDecoder.StartsAsBinary(content) ? [] : [(name, content)]);
                }
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Read meets the same error and handles it.
        }
        return files;
    }

    // Old Macs end lines with a carriage return alone.
    private static MimeMessage Load(byte[] bytes) => MimeMessage.Load(
        new MemoryStream(bytes.Contains((byte)'\n') ? bytes : Array.ConvertAll(bytes, b => b == '\r' ? (byte)'\n' : b)));

    private static DocumentView Read(string name, byte[] bytes, int depth)
    {
        try
        {
            using var mail = Load(bytes);
            return AppendSource(Read(name, mail, depth), bytes);
        }
        catch (FormatException)
        {
            // It does not begin with headers: an editor saved it.
            return PlainTextReader.Read(name, TextDecoder.DecodeVerbatim(bytes));
        }
    }

    private static DocumentView Read(string name, MimeMessage mail, int depth)
    {
        if (depth > DepthMax)
        {
            throw new UnreadableFileException($"inside more than {DepthMax} other mails");
        }
        var document = new DocumentBuilder(name);
        document.AddHeading(mail.Subject ?? "", 1);
        var date = mail.Date == DateTimeOffset.MinValue ? "" : mail.Date.ToString("dddd, d MMMM yyyy, HH:mm", CultureInfo.InvariantCulture);
        (string Name, string Value)[] headers =
            [("Mail written by", Names(mail.From)), ("Sent to", Names(mail.To)), ("Copy to", Names(mail.Cc)), ("Sent on", date)];
        document.Add(TextBlockKind.TableRow, string.Join("; ", headers.Where(h => h.Value.Length > 0).Select(h => $"{h.Name}: {h.Value}")));
        AddPart(document, mail.Body, depth);
        return document.Build();
    }

    /// <summary>Makes the lines that decoding dropped or changed searchable. They are not clean text, so no model reads them.</summary>
    private static DocumentView AppendSource(DocumentView mail, byte[] bytes)
    {
        var (clean, source) = (mail.CleanText, Encoding.UTF8.GetString(bytes));
        var shown = clean.Split('\n').ToHashSet();
        var rest = source.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !shown.Contains(line) && !Base64OrBinary().IsMatch(line));
        return mail with
        {
            Text = $"{clean}\n\n[Raw headers and other source lines]\n{string.Join('\n', rest)}",
            Anchors = [.. mail.Blocks.Select(b => b.Start).Append(clean.Length).Select(at => new Anchor(at, at))],
        };
    }

    private static string Names(InternetAddressList list) =>
        string.Join(", ", list.Mailboxes.Select(m => string.IsNullOrWhiteSpace(m.Name) ? m.Address : $"{m.Name} ({m.Address})"));

    private static void AddPart(DocumentBuilder document, MimeEntity? part, int depth)
    {
        switch (part)
        {
            case MultipartAlternative { Count: > 0 } forms:
                // The last is the richest: its tables are tables.
                AddPart(document, forms.LastOrDefault(f => f is Multipart or TextPart { IsHtml: true }) ?? forms[0], depth);
                break;
            case Multipart parts:
                foreach (var one in parts)
                {
                    AddPart(document, one, depth);
                }
                break;
            case MessagePart { Message: { } inner }:
                Attach(document, "a mail", () => Read("", inner, depth + 1));
                break;
            case TextPart { FileName: null, IsHtml: true } page:
                var html = TextOf(page);
                document.Warn(html.Warning);
                document.DetectedEncoding ??= html.DetectedEncoding;
                HtmlReader.AddTo(document, html.Normalized, TextBlockKind.Paragraph, line: null);
                break;
            case TextPart { FileName: null, IsPlain: true } text:
                document.Append(PlainTextReader.Read("", TextOf(text)), levelsDown: 1);
                break;
            case MimePart { ContentType.MediaSubtype: "pkcs7-mime" or "pgp-encrypted" }:
                throw new UnreadableFileException("an encrypted mail");
            case MimePart { FileName: { } name } file when file.IsAttachment || DocumentReader.Knows(name):
                Attach(document, name, () => DocumentReader.IsMail(name) ? Read(name, BytesOf(file), depth + 1)
                    : DocumentReader.Knows(name) ? DocumentReader.Read(name, BytesOf(file))
                    : throw new UnreadableFileException("not a document"));
                break;
        }
    }

    private static void Attach(DocumentBuilder document, string name, Func<DocumentView> read)
    {
        try
        {
            var attached = DocumentReader.Checked(read);
            if (attached.Blocks.IsEmpty)
            {
                throw new UnreadableFileException("only markup or machine-generated text");
            }
            document.AddHeading($"Attached: {name}", 2);
            document.Append(attached, levelsDown: 2);
        }
        catch (UnreadableFileException e)
        {
            document.Add(TextBlockKind.Paragraph, $"Attached, but not read: {name} ({e.Message}).");
        }
    }

    /// <summary>Mails name a wrong encoding as often as pages do, but some encodings can be recognized only by their name.</summary>
    private static SourceText TextOf(TextPart part) => NotAsciiCompatible().IsMatch(part.ContentType.Charset ?? "")
        ? new(part.Text)
        : TextDecoder.DecodeVerbatim(BytesOf(part), part.ContentType.Charset);

    private static byte[] BytesOf(MimePart part)
    {
        using var bytes = new MemoryStream();
        part.Content?.DecodeTo(bytes);
        return bytes.ToArray();
    }

    [GeneratedRegex("2022|utf-(16|32)", RegexOptions.IgnoreCase)]
    private static partial Regex NotAsciiCompatible();

    [GeneratedRegex(@"^[A-Za-z0-9+/=]{60,}$|[\x00-\x06]")]
    private static partial Regex Base64OrBinary();
}
