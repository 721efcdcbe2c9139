using System.Text;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class MailTests
{
    [Fact]
    public void A_mail_is_its_subject_its_people_and_its_text()
    {
        var mail = Read("""
            Received: from relay.example by mail.example
            From: =?windows-1252?Q?J=FCrgen_Holm?= <jh@example.org>
            To: club@example.org
            Date: Tue, 3 Mar 2026 09:15:00 +0100
            Subject: =?utf-8?B?U2NobMO8c3NlbA==?=
            Content-Type: text/plain; charset=iso-8859-15
            Content-Transfer-Encoding: quoted-printable

            A new key costs 12 =A4 and is han=
            ded out on Fridays.
            """);
        Assert.Equal("Schlüssel", mail.Title);
        Assert.Equal(
            [
                "Heading 1: Schlüssel",
                "TableRow 0: Mail written by: Jürgen Holm (jh@example.org); Sent to: club@example.org; "
                + "Sent on: Tuesday, 3 March 2026, 09:15",
                "Paragraph 0: A new key costs 12 € and is handed out on Fridays.",
            ],
            Blocks(mail));
    }

    [Theory]
    [InlineData("iso-2022-jp", "\u001b$B80\u001b(B", "鍵")]
    [InlineData("utf-16be", "\0G\0a\0t\0e", "Gate")]
    [InlineData("us-ascii", "Tür zu.", "Tür zu.")]
    [InlineData("no-such", "Tür zu.", "Tür zu.")]
    public void The_text_is_read_whatever_encoding_is_named(string charset, string written, string read) =>
        Assert.Equal(read, Read($"Content-Type: text/plain; charset={charset}\n\n{written}").CleanText);

    [Fact]
    public void A_text_without_headers_is_read_as_it_is() => Assert.Equal("The gate is shut.", Read("The gate is shut.").CleanText);

    [Fact]
    public void Lines_may_end_with_a_carriage_return_alone() =>
        Assert.Equal("Gate\nIt sticks.", DocumentReader.Read("a.eml", "Subject: Gate\r\rIt sticks.\r"u8.ToArray()).CleanText);

    [Fact]
    public void Of_two_forms_of_the_text_one_is_read()
    {
        var mail = Read(Parts(
            "alternative", "Content-Type: text/plain\n\nThe gate is *shut*.",
            "Content-Type: text/html\n\n<p>The gate is <b>shut</b>.</p>"));
        Assert.Equal("The gate is shut.", mail.CleanText);
    }

    [Fact]
    public void Attached_documents_are_read_and_the_other_files_are_named()
    {
        var mail = Read(Parts(
            "mixed", "Content-Type: text/plain\n\nHere they are.", Attached("rules.md", "# Rules\n\nNo dogs."u8.ToArray()),
            Attached("gate.png", [1, 2, 3]), Attached("old.pdf", []), "Content-Type: message/rfc822\n\nSubject: Gate\n\nIt sticks."));
        Assert.Equal(
            [
                "Paragraph 0: Here they are.", "Heading 2: Attached: rules.md", "Heading 3: Rules", "Paragraph 0: No dogs.",
                "Paragraph 0: Attached, but not read: gate.png (not a document).", "Paragraph 0: Attached, but not read: old.pdf (empty).",
                "Heading 2: Attached: a mail", "Heading 3: Gate", "Paragraph 0: It sticks.",
            ],
            Blocks(mail));
        Assert.EndsWith(
            DocumentReader.Read("a.pdf", Samples.Pdf()).CleanText, Read(Parts("mixed", Attached("a.pdf", Samples.Pdf()))).CleanText,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Mails_inside_mails_are_read_to_a_depth()
    {
        var text = "Subject: First\n\nThe innermost.";
        for (var i = 0; i < 12; i++)
        {
            text = Attached("inner.eml", Encoding.UTF8.GetBytes(text));
        }
        Assert.EndsWith("not read: inner.eml (inside more than 8 other mails).", Read(text).CleanText, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\u0001\u0002\u0003\u0004\u0005\u0006 no mail", "not text")]
    [InlineData("Content-Type: application/pkcs7-mime; name=smime.p7m\nContent-Disposition: attachment\n\nAAAA", "an encrypted")]
    public void What_cannot_be_read_says_why(string text, string reason) =>
        Assert.StartsWith(reason, Assert.Throws<UnreadableFileException>(() => Read(text)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("prod.env", "TOKEN=1", true)]
    [InlineData("id_rsa", "-----BEGIN RSA PRIVATE KEY-----\nbm90IGEga2V5", true)]
    [InlineData("slides.key", "PK\u0003\u0004\u0001\u0002\u0001", false)]
    [InlineData("notes.txt", "No dogs.", false)]
    public void Attached_credentials_exclude_the_email(string name, string content, bool isExcluded)
    {
        var mail = Parts("mixed", Attached(name, Encoding.UTF8.GetBytes(content)));
        Assert.All(
            [mail, $"Content-Type: message/rfc822\n\n{mail}", Attached("inner.eml", Encoding.UTF8.GetBytes(mail))],
            text => Assert.Equal(isExcluded, Secrets.Find("a.eml", Encoding.UTF8.GetBytes(text)) is not null));
    }

    private static string Parts(string kind, params string[] parts) =>
        $"Content-Type: multipart/{kind}; boundary=cut\n\n{string.Concat(parts.Select(p => $"--cut\n{p}\n"))}--cut--\n";

    private static string Attached(string name, byte[] bytes) =>
        $"Content-Type: application/octet-stream\nContent-Disposition: attachment; filename={name}\n"
        + $"Content-Transfer-Encoding: base64\n\n{Convert.ToBase64String(bytes)}";

    private static DocumentView Read(string text) => DocumentReader.Read("a.eml", Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\r\n")));

    private static IEnumerable<string> Blocks(DocumentView mail) =>
        mail.Blocks.Select(b => $"{b.Kind} {b.Level}: {mail.CleanText.Substring(b.Start, b.Length)}");
}
