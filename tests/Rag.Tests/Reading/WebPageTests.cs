using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Reading;

/// <summary>The same HTML yields the same text in a page, in Markdown and in an email.</summary>
public sealed class WebPageTests
{
    [Theory]
    [InlineData("<p style='text-decoration:none;text-line-through:none'>Fee</p>")]
    [InlineData("<p style='text-decoration:line-through;text-decoration:none'>Fee</p>")]
    [InlineData("<style>.hidden{display:none}</style><p class='hidden md:block'>Fee</p>")]
    [InlineData("<style>.d-none{display:none!important}</style><p class='d-none d-md-block'>Fee</p>")]
    [InlineData("<style>.tabs>.pane{display:none}.tabs>.active{display:block}</style><div class=tabs><p class='pane active'>Fee</div>")]
    [InlineData("<style>p{text-decoration:line-through}.new{text-decoration:none}</style><p class=new>Fee</p>")]
    [InlineData("<p style='display:none'>Fee</p>")]
    [InlineData("<p style='visibility:hidden'>Fee</p>")]
    [InlineData("<p hidden=until-found>Fee</p>")]
    [InlineData("<div role=tabpanel hidden>Fee</div>")]
    [InlineData("<div role=dialog><dialog>Fee</dialog></div>")]
    [InlineData("<div><noscript>Fee</noscript></div>")]
    [InlineData("<div><svg><title>Icon</title><text>Fee</text></svg></div>")]
    public void Text_that_may_be_displayed_is_kept(string html) => AssertText("Fee", html);

    [Theory]
    [InlineData("<del>$59</del><s>$58</s><strike>$57</strike>")]
    [InlineData("<b style='color:red; TEXT-DECORATION-LINE : underline line-through'>$59</b>")]
    [InlineData("<template>$59</template><script>$58</script><datalist><option>$57</datalist>")]
    public void Deleted_and_never_displayed_text_is_left_out(string html) => AssertText("$49", $"<p>{html}$49</p>");

    [Fact]
    public void Labels_of_adjacent_controls_are_separate_words() => AssertText(
        "Monthly Yearly\nKiel\nHusum", "<div><button>Monthly</button><button>Yearly</button><select><option>Kiel<option>Husum</select>");

    private static void AssertText(string expected, string html) => Assert.All(
        [("a.html", html), ("a.md", html), ("a.eml", $"Content-Type: text/html\n\n{html}")],
        ((string Name, string Text) file) =>
            Assert.Equal(expected, DocumentReader.Read(file.Name, Encoding.UTF8.GetBytes(file.Text)).CleanText));
}
