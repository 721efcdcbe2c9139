using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using ICU4N.Impl;
using ICU4N.Text;
using J2N.Collections;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>
/// Assembles ICU's word iterator from its rules and dictionaries. ICU4N finds these files through named cultures, which throw in a program
/// with invariant globalization. It has no public way to supply a dictionary, so this class sets private fields of the pinned version.
/// </summary>
internal sealed class IcuWordBreaks
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
    private const DynamicallyAccessedMemberTypes EngineMembers = DynamicallyAccessedMemberTypes.PublicConstructors
        | DynamicallyAccessedMemberTypes.NonPublicConstructors | DynamicallyAccessedMemberTypes.NonPublicFields;

    private readonly FieldInfo _enginesField = typeof(RuleBasedBreakIterator).GetField("fBreakEngines", Private)!;
    private readonly RuleBasedBreakIterator _prototype;
    private readonly object[] _engines;

    public IcuWordBreaks()
    {
#pragma warning disable CS0618 // ICU marks this overload as internal.
        _prototype = RuleBasedBreakIterator.GetInstanceFromCompiledRules(ICUBinary.GetRequiredData("brkitr/word.brk"));
#pragma warning restore CS0618
        var cjk = ReadDictionary("cj");
        _engines =
        [
            Engine(Type.GetType("ICU4N.Text.ThaiBreakEngine, ICU4N")!, "[[:Thai:]&[:LineBreak=SA:]]", ReadDictionary("thai")),
            Engine(Type.GetType("ICU4N.Text.LaoBreakEngine, ICU4N")!, "[[:Laoo:]&[:LineBreak=SA:]]", ReadDictionary("lao")),
            Engine(Type.GetType("ICU4N.Text.KhmerBreakEngine, ICU4N")!, "[[:Khmer:]&[:LineBreak=SA:]]", ReadDictionary("khmer")),
            Engine(Type.GetType("ICU4N.Text.BurmeseBreakEngine, ICU4N")!, "[[:Mymr:]&[:LineBreak=SA:]]", ReadDictionary("burmese")),
            Engine(Type.GetType("ICU4N.Text.CjkBreakEngine, ICU4N")!, @"[\uac00-\ud7a3]", cjk),
            Engine(Type.GetType("ICU4N.Text.CjkBreakEngine, ICU4N")!, @"[[:Han:][:Hiragana:][:Katakana:]\u30fc\uff70\uff9e\uff9f]", cjk),
        ];
    }

    public BreakIterator NewIterator()
    {
        var iterator = (BreakIterator)_prototype.Clone();
        var engines = (IList)_enginesField.GetValue(iterator)!;
        foreach (var engine in _engines)
        {
            engines.Insert(0, engine); // Before the fallback engine, which claims whole scripts.
        }

        return iterator;
    }

    private static object Engine([DynamicallyAccessedMembers(EngineMembers)] Type type, string characters, object dictionary)
    {
        const int WordBreaks = 1;
        var kinds = new BitSet();
        kinds.Set(WordBreaks);
        var engine = RuntimeHelpers.GetUninitializedObject(type);
        var baseType = Type.GetType("ICU4N.Text.DictionaryBreakEngine, ICU4N")!;
        baseType.GetField("fTypes", Private)!.SetValue(engine, kinds);
        baseType.GetField("fSet", Private)!.SetValue(engine, new UnicodeSet(characters).Freeze());
        type.GetField("fDictionary", Private)!.SetValue(engine, dictionary);
        return engine;
    }

    /// <summary>The file has ICU's header, a table of 32-bit numbers, and a trie of bytes or of UTF-16 code units.</summary>
    private static object ReadDictionary(string name)
    {
        const int Format = 0x44696374; // "Dict"
        var file = ICUBinary.GetRequiredData($"brkitr/{name}dict.dict");
        ICUBinary.ReadHeader(file, Format, null);
        var table = file.Position;
        var (start, end, isUtf16, transform) = (Entry(0), Entry(3), (Entry(4) & 7) == 1, Entry(5));
        file.Position = table + start;
        if (isUtf16)
        {
            var units = ICUBinary.GetString(file, (end - start) / sizeof(char), 0);
            return Activator.CreateInstance(Type.GetType("ICU4N.Text.CharsDictionaryMatcher, ICU4N")!, units)!;
        }

        var bytes = new byte[end - start];
        file.Get(bytes);
        return Activator.CreateInstance(Type.GetType("ICU4N.Text.BytesDictionaryMatcher, ICU4N")!, bytes, transform)!;

        int Entry(int index) => file.GetInt32(table + (index * sizeof(int)));
    }
}
