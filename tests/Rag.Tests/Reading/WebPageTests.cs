using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class WebPageTests
{
    [Fact]
    public void A_question_about_cookies_is_no_part_of_a_page() => Assert.Equal(
        "We see children, too.",
        DocumentReader.Read("faq.html", Encoding.UTF8.GetBytes(
            "<div role=dialog><p>We use cookies. <a href=#>More</a></p></div><p>We see children, too.</p>")).CleanText);
}
