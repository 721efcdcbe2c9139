using System.Text;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class TextDecoderTests
{
    private const string German = "Das Frühstück gibt es ab 7 Uhr, für Gäste kostet es 8 Euro.\nGrüße aus der Küche, Jörg Weiß\n";

    [Theory]
    [InlineData("utf-8")]
    [InlineData("windows-1252")]
    [InlineData("ibm850")]
    public void A_text_reads_the_same_in_every_usual_encoding(string encoding) =>
        Assert.Equal(German, TextDecoder.Decode(Samples.In(encoding, German)));

    [Theory]
    [InlineData("iso-8859-1")]
    [InlineData("us-ascii")]
    public void A_page_that_names_an_older_encoding_has_euro_signs_all_the_same(string declared) =>
        Assert.Equal("Für Kinder 2,50 €", TextDecoder.Decode(Samples.In("windows-1252", "Für Kinder 2,50 €"), declared));

    [Theory]
    [InlineData("windows-1251", "Собрание жильцов состоится во вторник в семь часов вечера.")]
    [InlineData("koi8-r", "Собрание жильцов состоится во вторник в семь часов вечера.")]
    [InlineData("windows-1253", "Το κλειδί του υπογείου κρέμεται δίπλα στην είσοδο.")]
    [InlineData("windows-1255", "המפתח למרתף תלוי ליד הכניסה. האשפה נאספת בימי שני.")]
    [InlineData("shift_jis", "会議は火曜日の七時に始まります。地下室の鍵は入口のそばにあります。")]
    [InlineData("windows-1250", "Jméno;Město\nDvořák;Brno\n")]
    [InlineData("windows-1254", "Ad;Şehir\nAyşe;Muğla\nGül;Aydın\n")]
    [InlineData("windows-1252", "item,price\ncoffee,£3\ntea,£2\n")]
    [InlineData("windows-1252", "The annual fee is £45 for adults. Please pay by the end of March.")]
    [InlineData("windows-1252", "Keep the cellar at 12 °C. A new thermostat costs 80 €.")]
    [InlineData("windows-1252", "We’re closed on Monday, and we don’t deliver. It’s the owner’s day off.")]
    [InlineData("windows-1252", "Tickets cost £5–6 and we don’t refund.")]
    [InlineData("gb18030", "会议在星期二七点开始😀。地下室的钥匙在入口旁边，请不要忘记带上您的证件。")]
    public void Legacy_encoding_is_detected(string encoding, string text) =>
        Assert.Equal(text, TextDecoder.Decode(Samples.In(encoding, text)));

    [Theory]
    [InlineData(""), InlineData("a"), InlineData("é"), InlineData("café\n"), InlineData("5\u00A0km\n"), InlineData("\e(Bdone\n")]
    public void Short_ascii_and_utf8_are_read_without_a_warning(string text)
    {
        var source = TextDecoder.DecodeVerbatim(Encoding.UTF8.GetBytes(text));
        Assert.Equal((text, null, null), (source.Verbatim, source.Warning, source.DetectedEncoding));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public void A_byte_order_mark_is_no_part_of_the_text(string encoding) =>
        Assert.Equal(German, TextDecoder.Decode([.. Encoding.GetEncoding(encoding).GetPreamble(), .. Samples.In(encoding, German)]));

    [Fact]
    public void Utf16_without_a_byte_order_mark_is_skipped() =>
        Assert.Equal("unknown text encoding: save it as UTF-8", ZipSamples.Reason("a.csv", Samples.In("utf-16", German)));

    [Theory]
    [InlineData("a.md", "", "windows-1252")]
    [InlineData("a.py", "# ", "windows-1252")]
    [InlineData("a.html", "<p>", "windows-1252")]
    [InlineData("a.html", "<meta charset=windows-1252>", null)]
    [InlineData("a.eml", "Subject: a\n\n", "windows-1252")]
    [InlineData("a.eml", "Content-Type: text/html\n\n", "windows-1252")]
    public void Detected_encoding_is_named_without_a_warning(string name, string start, string? expected)
    {
        var passage = DocumentPassage.ReadAll(name, Samples.In("windows-1252", start + German))[0];
        Assert.Equal((expected, null), (passage.DetectedEncoding, passage.Warning));
    }

    [Theory, InlineData("\uFEFF", null), InlineData("", "utf-8")]
    public void Stray_byte_in_declared_utf8_is_replaced_with_a_warning(string mark, string? declared)
    {
        var source = TextDecoder.DecodeVerbatim([.. Encoding.UTF8.GetBytes($"{mark}José: 5 €"), 0xE9, 0x21], declared);
        Assert.Equal(("José: 5 €\uFFFD!", "some bytes could not be decoded and appear as U+FFFD"), (source.Verbatim, source.Warning));
    }

    [Fact]
    public void Invalid_byte_in_a_code_page_gives_a_warning() =>
        Assert.NotNull(TextDecoder.DecodeVerbatim([.. Samples.In("shift_jis", "会議"), 0x81, 0x20], "shift_jis").Warning);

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
