using MiniMilvus.Core.Errors;
using static MiniMilvus.Analysis.Tests.Fields;

namespace MiniMilvus.Analysis.Tests;

public sealed class ParameterTests
{
    private const string Multi = "multi_analyzer_params";

    [Theory]
    [InlineData("{'type':'klingon'}", "analyzer type: klingon")]
    [InlineData("{'type':'english','max_token_length':5}", "option: max_token_length")]
    [InlineData("{'tokenizer':'standard','char_filter':[]}", "option: char_filter")]
    [InlineData("{'tokenizer':{'type':'lindera','dict_kind':'ipadic'}}", "tokenizer: lindera")]
    [InlineData("{'tokenizer':{'type':'grpc'}}", "tokenizer: grpc")]
    [InlineData("{'tokenizer':{'type':'jieba','extra_dict_file':{}}}", "option: extra_dict_file")]
    [InlineData("{'tokenizer':{'type':'jieba','dict':['_extend_default_']}}", "dictionary: _extend_default_")]
    [InlineData("{'filter':[{'type':'regex','expr':'a'}]}", "filter: regex")]
    [InlineData("{'filter':[{'type':'length','min':2,'max':9}]}", "option: min")]
    [InlineData("{'filter':[{'type':'stop','stop_words_file':{}}]}", "option: stop_words_file")]
    [InlineData("{'filter':[{'type':'stemmer','language':'latin'}]}", "language: latin")]
    [InlineData("{'stop_words':['_turkish_']}", "stop list: _turkish_")]
    public void Unsupported_parameters_are_rejected_by_name(string parameters, string name) =>
        AssertRejected(() => Analyzer(parameters), ErrorReason.NotSupported, $"unsupported {name}");

    [Theory]
    [InlineData("english", "expected a JSON object")]
    [InlineData("[]", "expected a JSON object")]
    [InlineData("{'stop_words':['\\ud800']}", "expected a JSON object")]
    [InlineData("{'tokenizer':null}", ".tokenizer: expected")]
    [InlineData("{'type':'english','tokenizer':'jieba'}", "the tokenizer of the analyzer type english")]
    [InlineData("{'tokenizer':{'type':'jieba','mode':'all'}}", ".mode: expected search or exact")]
    [InlineData("{'tokenizer':{'type':'jieba','hmm':1}}", ".hmm: expected a boolean")]
    [InlineData("{'tokenizer':{'type':'jieba','dict':[1]}}", ".dict[0]: expected a string")]
    [InlineData("{'filter':'lowercase'}", ".filter: expected an array")]
    [InlineData("{'filter':['lowercase',{}]}", ".filter[1]: expected the option type")]
    [InlineData("{'filter':['length']}", "expected the option max")]
    [InlineData("{'filter':[{'type':'length','max':-1}]}", "expected a non-negative integer, found -1")]
    [InlineData("{'filter':[{'type':'decompounder','word_list':['']}]}", "expected at least one word")]
    public void Malformed_parameters_are_rejected_with_their_path(string parameters, string message) =>
        AssertRejected(() => Analyzer(parameters), ErrorReason.InvalidParameter, message);

    [Fact]
    public void Filter_count_and_word_length_are_limited()
    {
        var filters = string.Join(',', Enumerable.Repeat("'lowercase'", 101));
        AssertRejected(() => Analyzer($"{{'filter':[{filters}]}}"), ErrorReason.InvalidParameter, "at most 100 filters");
        AssertRejected(() => Analyzer($"{{'tokenizer':{{'type':'jieba','dict':['{new string('a', 256)}']}}}}"),
            ErrorReason.InvalidParameter, "at most 255 characters");
    }

    [Theory]
    [InlineData("{'analyzers':{'default':{}}}", "expected the option by_field")]
    [InlineData("{'by_field':'lang','analyzers':{'en':{}}}", "expected an analyzer named default")]
    [InlineData("{'by_field':'lang','analyzers':{'default':{},'de':{'filter':1}}}", "analyzers.de.filter: expected an array")]
    [InlineData("{'by_field':'lang','analyzers':{'default':{}},'alias':{'en':1}}", "alias.en: expected a string")]
    public void Malformed_multi_analyzer_parameters_are_rejected(string parameters, string message) =>
        AssertRejected(() => FieldAnalyzers.Of(Text(parameters, Multi)), ErrorReason.InvalidParameter, message);

    [Theory]
    [InlineData("enable_match", "true")]
    [InlineData("analyzer_params", """{"type":"english"}""")]
    public void Multi_analyzer_parameters_exclude_other_analyzer_settings(string key, string value)
    {
        var field = Text("{'by_field':'lang','analyzers':{'default':{}}}", Multi);
        AssertRejected(() => FieldAnalyzers.Of(field with { TypeParams = field.TypeParams.Add(key, value) }),
            ErrorReason.InvalidParameter, $"cannot be combined with {key}");
    }

    [Theory]
    [InlineData("english", "dog")]
    [InlineData("en", "dog")]
    [InlineData("french", "Dogs")]
    [InlineData(null, "Dogs")]
    public void A_name_or_alias_selects_an_analyzer_and_other_names_the_default(string? name, string token)
    {
        var field = Text(
            "{'by_field':'x','analyzers':{'english':{'type':'english'},'default':{'tokenizer':'icu'}},'alias':{'en':'english'}}", Multi);
        Assert.Equal(token, FieldAnalyzers.Of(field).Named(name).Join("Dogs"));
    }

    [Theory]
    [InlineData(0, "new|it|quickli")]
    [InlineData(1, "new|it|quickli")]
    [InlineData(2, "news|quick")]
    public void The_version_selects_the_implementation(int version, string tokens) =>
        Assert.Equal(tokens, FieldAnalyzers.DefaultOf(Text("{'type':'english'}", version: version)).Join("news its quickly"));

    [Fact]
    public void A_version_from_a_later_release_is_rejected() =>
        AssertRejected(() => FieldAnalyzers.Of(Text("{}", version: 6)), ErrorReason.NotSupported, "found 6");

    private static void AssertRejected(Func<object> create, ErrorReason reason, string message)
    {
        var error = Assert.Throws<MiniMilvusException>(create);
        Assert.Equal((ErrorKind.Invalid, reason), (error.Kind, error.Reason));
        Assert.StartsWith("field 'text': ", error.Message, StringComparison.Ordinal);
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }
}
