using System.Text;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class HiddenTextTests
{
    [Theory]
    [InlineData("<p style='display:none'>Old</p><p>New</p>", "[hidden: Old]\nNew")]
    [InlineData("<p style='color:red; DISPLAY : None !important'>Old</p>", "[hidden: Old]")]
    [InlineData("<div hidden><ul><li><b>O</b>ld</li></ul></div><p>New</p>", "[hidden: Old]\nNew")]
    [InlineData("<div style='visibility:hidden'><p>Old</p><p style='visibility:visible'>New</p></div>", "[hidden: Old]\nNew")]
    [InlineData("<div><svg><text display='none'>Old</text></svg></div>", "[hidden: Old]")]
    [InlineData("<p style='display:none;display:block'>New</p><p hidden style='display:block'>Newer</p>", "New\nNewer")]
    [InlineData("<p aria-hidden=true style='overflow:hidden;backface-visibility:hidden'>New</p>", "New")]
    [InlineData("<p>We ship. It is <b hidden>4</b>9 euros.</p>", "We ship. It is 9 euros.\n[hidden: It is 4 9 euros.]")]
    [InlineData("<p><span hidden>It was 4. </span>It is 9.</p>", "It is 9.\n[hidden: It was 4.]")]
    [InlineData("<h2>Fees<a hidden>#</a></h2><p>New</p>", "Fees\nNew")]
    [InlineData("<pre hidden>old()</pre>", "[hidden: old()]")]
    [InlineData("<div hidden>\n\nOld\n\n<p>Older</p>\n\n</div>\n\nNew", "[hidden: Old]\n[hidden: Older]\nNew")]
    [InlineData("<table><tr><th>Item<th>Fee<tr hidden><td>Rye<td>4<tr><td>Rye<td>9</table>",
        "[hidden: Item: Rye; Fee: 4]\nItem: Rye; Fee: 9")]
    [InlineData("<table><tr><th>Item<th hidden>Old<th>Fee<tr><td>Rye<td hidden>4<td>9</table>",
        "Item: Rye; Fee: 9\n[hidden: Item: Rye; Old: 4; Fee: 9]")]
    public void Text_that_an_attribute_hides_is_marked_in_a_page_in_markdown_and_in_an_email(string html, string expected)
    {
        Assert.Equal(expected, Read("a.html", html));
        Assert.Equal(expected, Read("a.md", html));
        Assert.Equal(expected, Read("a.eml", $"Content-Type: text/html\n\n{html}"));
    }

    [Theory]
    [InlineData("It is <span hidden>*4*</span> 9 euros.", "It is 9 euros.\n[hidden: It is 4 9 euros.]")]
    [InlineData("A <span hidden>tag that is never closed\n\nNew", "A\n[hidden: A tag that is never closed]\nNew")]
    [InlineData("<div hidden>\n\n1. Old\n\n```\nold()\n```\n\n</div>\n\nNew", "[hidden: 1. Old]\n[hidden: old()]\nNew")]
    [InlineData("Write `<div hidden>`.\n\nNew", "Write <div hidden>.\nNew")]
    public void Markdown_inside_a_hidden_element_is_marked(string markdown, string expected) =>
        Assert.Equal(expected, Read("a.md", markdown));

    [Fact]
    public void Attached_page_keeps_its_marks() => Assert.Equal(
        "Attached: a.html\n[hidden: Old]", Read("a.eml", "Content-Type: text/html; name=a.html\n\n<p hidden>Old</p>"));

    [Fact]
    public void Hidden_heading_does_not_name_the_visible_text_after_it()
    {
        var page = "<h1>Shop</h1><div hidden><h2>Old fees</h2><p>It was 4.</p></div><p>It is 9.</p>"u8.ToArray();
        Assert.Equal(["a › Shop › Old fees", "a › Shop"], DocumentPassage.ReadAll("a.html", page).Select(p => p.Heading));
    }

    private static string Read(string name, string text) =>
        string.Join('\n', DocumentPassage.ReadAll(name, Encoding.UTF8.GetBytes(text)).Select(passage => passage.Text));
}
