using MiniMilvus.Core.Errors;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>In the files below, ' stands for a double quote, and options are written as name=value.</summary>
public sealed class CsvQuotingTests
{
    [Theory]
    [InlineData("id\ttext\n1\t'A cut\n2\tquotation'", "", "line 2:", "is ambiguous", "'quote'")]
    [InlineData("id|text\n1|'A cut\n\n2|quotation'", "", "line 2:", "is ambiguous", "'quote'")]
    [InlineData("id,text\n1,'''A cut\n2,comment'''", "", "line 2:", "is ambiguous", "'quote'")]
    [InlineData("id\ttext\n1\tplain\n2\t'Hamlet'", "", "line 3:", "is ambiguous", "'quote'")]
    [InlineData("id\ttext\n1\t'Hamlet' is a play", "", "line 2:", "'quote' to 'none'")]
    [InlineData("id\ttext\n1\t5' disk\n2\t'a ''b'''", "", "line 2:", "'quote' to 'none'")]
    [InlineData("id\ttext\n1\t'a ''b'''\n2\t5' disk", "", "line 3:", "'quote' to 'none'")]
    [InlineData("id,text\n1,'a',b", "", "found 3", "'quote' to 'none'")]
    [InlineData("id,text\n1,'say \\'hi\\''", "", "line 2:", "'escape' to '\\'")]
    [InlineData("id,text\n1,'C:\\\\a, b'", "", "line 2:", "is ambiguous", "'escape'")]
    [InlineData("id,text\n1,'C:\\\\a, b'", "quote='", "line 2:", "is ambiguous", "'escape'")]
    [InlineData("id,text\n1,'a\\'", "escape=\\", "line 2:", "UnterminatedQuote")]
    [InlineData("id\n1", "quote=none escape=\\", "option escape")]
    [InlineData("id\n1", "quote=yes", "option quote")]
    public async Task File_with_two_readings_fails_and_names_the_option(string text, string options, params string[] parts)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => ReadAsync(text, options));
        Assert.All(parts, part => Assert.Contains(part, error.Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("id\ttext\n1\t'A cut\n2\tquotation'", "quote=none", "'A cut", "quotation'")]
    [InlineData("id\ttext\n1\t'A cut\n2\tquotation'", "quote='", "A cut\n2\tquotation")]
    [InlineData("id,text\n1,'Hamlet' is a play\n2,''", "quote=none", "'Hamlet' is a play", "''")]
    [InlineData("id,text\n1,'say \\'hi\\', C:\\\\'\n2,a\\\\b\n3,''\n4,'\\n''\\\\'", "escape=\\", "say 'hi', C:\\", "a\\\\b", "", "\\n'\\")]
    [InlineData("id,text\n1,'C:\\\\a, b'", "escape='", "C:\\\\a, b")]
    [InlineData("id,text\n1,'NA'\n2,NA\n'3','NA'", "nullkey=NA", "NA", null, "NA")]
    [InlineData("id\ttext\n1\t'NA'\n2\tNA\n3\t''", "nullkey=NA", "NA", null, "")]
    public async Task Option_selects_the_reading(string text, string options, params string?[] expected) =>
        Assert.Equal(expected, await ReadAsync(text, options));

    [Theory]
    [InlineData("id,text\n1,'Hamlet'", "Hamlet")]
    [InlineData("'id'\t'text'\n1\t'Hamlet'", "Hamlet")]
    [InlineData("id\ttext\n'1'\t'Hamlet'", "Hamlet")]
    [InlineData("id\ttext\n1\t'Hamlet'\n2\t'a ''b'''", "Hamlet", "a 'b'")]
    [InlineData("id\ttext\n1\t'a\n2\tb'\n3\t'c\nd'", "a\n2\tb", "c\nd")]
    [InlineData("id,text\n1,'a\\\\b'\n2,'c\\d'", "a\\\\b", "c\\d")]
    [InlineData("id,text\n1,'a\\\\b'\n2,'c''d'", "a\\\\b", "c'd")]
    [InlineData("'id','text'\n'1',''\n'2','a'", null, "a")]
    [InlineData("'id','text'\n'1',''\n'2',", "", null)]
    public async Task Any_record_of_the_file_can_rule_out_a_reading(string text, params string?[] expected) =>
        Assert.Equal(expected, await ReadAsync(text, ""));

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task Search_for_evidence_leaves_the_main_pass_where_it_was(string name)
    {
        var encoding = System.Text.Encoding.GetEncoding(name);
        var middle = string.Concat(Enumerable.Range(1, 3000).Select(i => $"{i}\t{new string('x', 1000)}\n"));
        var file = encoding.GetBytes($"\uFEFFid\ttext\n0\t\"a\"\n{middle}3001\t\"b\tc\"");
        var rows = await new ImportReader("id:Int64 text:VarChar").ReadAsync(("a.tsv", file));
        Assert.Equal(Enumerable.Range(0, 3002).Select(i => $"id={i}"), rows.Select(row => row.Split(' ')[0]));
    }

    [Fact]
    public async Task Backslash_escapes_are_read_across_buffers()
    {
        var random = new Random(1);
        var texts = Enumerable.Range(0, 5000).Select(_ => random.GetString("a\\',\n", random.Next(1, 40))).ToList();
        var records = texts.Select(text => $"1,'{text.Replace("\\", "\\\\").Replace("'", "\\'")}'\n");
        Assert.Equal(texts, await ReadAsync($"id,text\n{string.Concat(records)}", "escape=\\"));
    }

    /// <summary>Returns the values of the column "text".</summary>
    private static async Task<IEnumerable<string?>> ReadAsync(string text, string options)
    {
        var pairs = options.Replace('\'', '"').Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(option => option.Split('='));
        var reader = new ImportReader("id:Int64 text:VarChar?", [.. pairs.Select(pair => KeyValuePair.Create(pair[0], pair[1]))]);
        var rows = await reader.ReadAsync("a.csv", text.Replace('\'', '"'));
        return rows.Select(row => row.Split(" text='") is [_, var value] ? value[..^1].Replace('"', '\'') : null);
    }
}
