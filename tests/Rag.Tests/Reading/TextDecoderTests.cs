using System.Text;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class TextDecoderTests
{
    private const string German = "Das Frühstück gibt es ab 7 Uhr, für Gäste kostet es 8 Euro.\nGrüße aus der Küche, Jörg Weiß\n";

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    [InlineData("windows-1252")]
    [InlineData("ibm850")]
    [InlineData("macintosh")]
    public void A_text_reads_the_same_in_every_usual_encoding(string encoding) =>
        Assert.Equal(German, TextDecoder.Decode(Samples.In(encoding, German)));

    [Theory]
    [InlineData("iso-8859-1")]
    [InlineData("us-ascii")]
    public void A_page_that_names_an_older_encoding_has_euro_signs_all_the_same(string declared) =>
        Assert.Equal("Für Kinder 2,50 €", TextDecoder.Decode(Samples.In("windows-1252", "Für Kinder 2,50 €"), declared));

    [Theory]
    [InlineData("windows-1251", "Собрание жильцов состоится во вторник в семь часов вечера.")]
    [InlineData("windows-1251", "Ключът за мазето виси до входа. Боклукът се извозва в понеделник.")]
    [InlineData("windows-1251", "Ключ від підвалу висить біля входу.")]
    [InlineData("koi8-r", "Собрание жильцов состоится во вторник в семь часов вечера.")]
    [InlineData("windows-1253", "Το κλειδί του υπογείου κρέμεται δίπλα στην είσοδο.")]
    [InlineData("windows-1255", "המפתח למרתף תלוי ליד הכניסה. האשפה נאספת בימי שני.")]
    public void Words_without_a_plain_letter_are_of_another_script(string encoding, string text) =>
        Assert.Equal(text, TextDecoder.Decode(Samples.In(encoding, text)));

    [Theory]
    [InlineData("windows-1252", "La riunione è martedì, e il tetto è caro.")]
    [InlineData("ibm850", "La réunion a lieu à sept heures, à côté de l'entrée.")]
    [InlineData("macintosh", "Å ena sidan är ön liten, å andra sidan är ån nära.")]
    public void A_letter_with_an_accent_may_be_a_word(string encoding, string text) =>
        Assert.Equal(text, TextDecoder.Decode(Samples.In(encoding, text)));

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public void A_byte_order_mark_is_no_part_of_the_text(string encoding) =>
        Assert.Equal(German, TextDecoder.Decode([.. Encoding.GetEncoding(encoding).GetPreamble(), .. Samples.In(encoding, German)]));

    [Theory]
    [InlineData("shift_jis", "商品,数量,倉庫\n鉛筆,30,東京\n")]
    [InlineData("shift_jis", "id,name\n1,田中\n")]
    [InlineData("windows-1250", "Imię;Miasto\nPaweł;Łódź\n")]
    [InlineData("windows-1250", "Jan;Gdańsk\n")]
    [InlineData("iso-8859-2", "Miasto\nDąbrowa\nOświęcim\n")]
    [InlineData("windows-1250", "Jméno;Město\nDvořák;Brno\n")]
    [InlineData("windows-1254", "Ad;Şehir\nAyşe;Muğla\nGül;Aydın\n")]
    [InlineData("windows-1252", "Name;Nº\nSøren;1\nMuñoz;2\nHélène;3\nJoão;4 m³\n")]
    public void Small_tables_in_legacy_encodings_are_decoded(string encoding, string text) =>
        Assert.Equal(text, TextDecoder.Decode(Samples.In(encoding, text)));

    [Fact]
    public void Unidentified_encoding_is_reported_not_guessed()
    {
        Assert.Equal("unknown text encoding: save it as UTF-8", ZipSamples.Reason("a.csv", Samples.In("gb2312", "id,city\n1,北京\n")));
        var ascii = new string(' ', 200);
        Assert.Equal(ascii + '\uFFFD', TextDecoder.Decode([.. Encoding.ASCII.GetBytes(ascii), 0x81]));
    }

    [Theory]
    [InlineData("a.md", "", true)]
    [InlineData("a.py", "# ", true)]
    [InlineData("a.html", "<p>", true)]
    [InlineData("a.html", "<meta charset=windows-1257>", false)]
    [InlineData("a.eml", "Subject: a\n\n", true)]
    [InlineData("a.eml", "Content-Type: text/html\n\n", true)]
    public void Undeclared_code_page_gives_a_warning(string name, string start, bool hasWarning) =>
        Assert.Equal(hasWarning, DocumentReader.Read(name, Samples.In("windows-1257", $"{start}Eglė")).Warning is not null);

    /// <summary>A line of another file was pasted in, or a letter was cut in two.</summary>
    [Fact]
    public void A_stray_byte_does_not_make_a_text_another_encoding() =>
        Assert.Equal("José, Zoë: 5 €\uFFFD", TextDecoder.Decode([.. Encoding.UTF8.GetBytes("José, Zoë: 5 €"), 0xE9]));

    [Fact]
    public void Colours_of_a_terminal_and_a_stray_control_character_do_not_make_a_log_binary() =>
        Assert.Equal("error: disk full\nretried after 5 s, and once more after 10 s\0\n",
            TextDecoder.Decode("\e[1;31merror\e[0m: disk full\nretried after 5 s, and once more after 10 s\0\n"u8.ToArray()));

    [Theory]
    [InlineData("👩\u200D💻 ✅", "👩\u200D💻 ✅")]
    [InlineData("می\u200Cخواهم", "می\u200Cخواهم")]
    [InlineData("of\u200Cfice", "office")]
    public void Invisible_joiners_stay_where_they_change_a_word(string text, string read) => Assert.Equal(read, TidyText.Clean(text));

    [Fact]
    public void What_a_page_declares_counts_where_the_bytes_do_not_tell() =>
        Assert.Equal("Zażółć", TextDecoder.Decode(Samples.In("iso-8859-2", "Zażółć"), "iso-8859-2"));

    [Fact]
    public void Bytes_that_are_no_text_are_refused()
    {
        var noise = Enumerable.Range(0, 4096).Select(i => (byte)(i * 37)).ToArray();
        Assert.Equal("not text, despite its extension", Assert.Throws<UnreadableFileException>(() => TextDecoder.Decode(noise)).Message);
    }
}
