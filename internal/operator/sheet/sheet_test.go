package sheet

import (
	"bytes"
	"compress/flate"
	"encoding/csv"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/internal/operator/api"
)

type item struct {
	ID     string  `do:"clrecv,max=24"`
	Name   string  `do:"clrecv,min=1"`
	Price  int32   `do:"clrecv,min=1"`
	Weight float64 `do:"default=1"`
	Kind   string  `do:"oneof=hat|scarf,default=hat"`
	OnSale bool    `do:"default=false"`
}

type drop struct {
	Item   string
	Chance float32
}

// everything has a column of each kind.
type everything struct {
	ID    uint16
	Text  string
	Big   int64
	Ratio float64
	Angle float32 `do:"as=int16,scale=10,default=0"`
	Flag  bool
	Wait  time.Duration
	Until time.Time
	Tags  []string `do:"default=[new]"`
	Steps []int32
	Drops []drop
	Stats map[string]int8
	cache int `do:"-"`
}

var _ = everything{}.cache // only LayoutOf sees it, and has to skip it

func layoutOf[T any](t require.TestingT) *Layout {
	l, err := LayoutOf(reflect.TypeFor[T]())
	require.NoError(t, err)
	return l
}

func read[T any](t require.TestingT, file string) *Sheet {
	s, err := layoutOf[T](t).Read([]byte(file))
	require.NoError(t, err)
	return s
}

func plainCSV(s *Sheet) string { return strings.TrimPrefix(string(s.CSV()), "\ufeff") }

const clean = `ID,Name,Price,Weight,Kind,OnSale
cap,"Cap, red",5,0.25,hat,true
shawl,Châle,1500,1234.5,scarf,false
`

func inUTF16(text string) string {
	out := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func TestSheetsAsPeopleSaveThemEqualTheCleanOne(t *testing.T) {
	const tabs = "ID\tName\tPrice\tWeight\tKind\tOnSale\ncap\tCap, red\t5\t0.25\that\tTRUE\n" +
		"shawl\tChâle\t1500\t1234.5\tscarf\tFALSE\n"

	for name, file := range map[string]string{
		"clean":         clean,
		"mark and CRLF": "\ufeff" + strings.ReplaceAll(clean, "\n", "\r\n"),
		"old Mac":       strings.ReplaceAll(clean, "\n", "\r"),
		"no last break": strings.TrimSpace(clean),
		"tabs":          tabs,
		"Unicode text":  inUTF16(tabs),
		"title":         "Prices, winter 5\" edition\n[draft],,\nName\n\n" + clean,
		"bracket title": "[Shop]\n" + clean,
		"empty rows":    strings.Replace(clean, "true\n", "true\n,,,,,\n\n  ,\n", 1) + ",,,,,\n",
		"spaces":        strings.ReplaceAll(strings.Replace(clean, "5,0.25", "5\u00a0,0.25 ", 1), ",h", ", h"),
		"letter case": strings.NewReplacer(
			"OnSale", "on sale", "ID", "id", "hat", "Hat", "true", "Yes").Replace(clean),
		"decimal commas": "sep=;\nID;Name;Price;Weight;Kind;OnSale\n" +
			"cap;Cap, red;5,00;0,25;hat;1\nshawl;Châle;1 500;1.234,5;scarf;0\n",
		"grouped": strings.Replace(clean, "1500,1234.5", `"1,500.00","1,234.5"`, 1),
		"moved columns": ",# Notes,OnSale,Price,ID,Name,Weight,Kind\n,cheap,true,5,cap,\"Cap, red\",0.25\n" +
			",only a note\n,,,1500,shawl,Châle,1234.5,scarf\n",
		"JSON": `[{"id": "cap", "Name": "Cap, red", "Price": 5, "Weight": 0.25, "on_sale": true, "#": [1]},
			{"ID": "shawl", "Name": "Châle", "Price": "1500", "Weight": 1.2345e3, "Kind": "scarf", "OnSale": null}]`,
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, clean, plainCSV(read[item](t, file))) })
	}
}

func TestBadFilesAreRefusedWithTheirCause(t *testing.T) {
	const head = "ID,Name,Price\n"

	for file, want := range map[string]string{
		"": "the file is empty",
		"PK\x03\x04" + clean: `the file is a workbook, such as .xlsx or .numbers, or another zip archive: ` +
			`save the sheet`,
		head + "a,Ch\xe2le,1":  `line 2 has letters of a legacy code page: save the sheet as "CSV UTF-8"`,
		"cap,Cap,5":            "the file has no row with the names of the columns: ID, Name, Price, Weight",
		"ID,Name\ncap,Cap":     "row 1: the column Price is missing",
		"ID,Name,Price,Wieght": `row 1, column D: the table has no column "Wieght", only ID, Name, Price, Weight`,
		"ID,Name,Price,price":  `row 1, column D: "price" names the same column as C`,

		head + "cap,Cap,0":           `row 2, column C (Price): "0" is less than 1`,
		head + "cap,Cap,":            "row 2, column C (Price): the cell is empty",
		head + "cap,Cap,$5":          `row 2, column C (Price): "$5" is not a number`,
		head + "cap,Cap,2.5":         `"2.5" is not a whole number`,
		head + "cap,Cap,1.2E+11":     `"1.2E+11" has an exponent`,
		head + "cap,Cap,99999999999": "is outside of what the type int32 can hold",
		head + "cap,Cap,1,500":       `row 2, column D: "500" is in a column without a name`,
		head + `cap,Cap,"1,500"`:     `row 2, column C (Price): "1,500" is ambiguous: write 1500`,
		head + "cap,Cap,1.000":       `"1.000" is ambiguous`,
		head + "cap,#REF!,5":         `"#REF!" is the error of a formula`,
		head + "cap,Ca\x00p,5":       "has a control character",
		head + "cap,,5":              "row 2, column B (Name): the cell is too short",
		head + ",Cap,5":              "row 2, column A (ID): the cell is empty, but each row needs its ID",
		head + "a,A,1\n\na,B,2":      `row 4, column A (ID): "a" is in row 2, too`,
		head + "a,\"A\nA\",1\nb,B,x": `row 3, column C (Price): "x" is not a number`,
		head + "a,\"A,1\nb,B,2":      "row 2, column B: a quote is misplaced or not closed",

		"ID,Name,Price,Kind\na,A,1,shoe":   `"shoe" is none of hat, scarf`,
		"ID,Name,Price,OnSale\na,A,1,WAHR": `"WAHR" is none of true, false`,
		"ID,Name,Price,Weight\na,A,1,NaN":  `"NaN" is not a number`,

		`{"cap": {}}`:                                 "the JSON has to be an array with an object for each row",
		"[\n{\"ID\": \"a\",}]":                        "line 2 is not valid JSON",
		`[{"ID":"a","Name":"A","Price":1}`:            "line 1 is not valid JSON",
		`[{"ID":"a","Name":"A","Price":1}] []`:        "more follows",
		`[{"ID":"a","Name":"A","Price":1,"price":2}]`: "row 1, column Price: the row has this column twice",
		`[{"ID":"a","Name":["A"],"Price":1}]`:         "row 1, column Name: it has to be a single value",
		`[{"ID":"a","Price":1}]`:                      "the column Name is missing",
		`[{"ID":"a","Name":"A","Price":1,"Size":2}]`:  `row 1: the table has no column "Size"`,
	} {
		_, err := layoutOf[item](t).Read([]byte(file))
		require.ErrorContains(t, err, want, "%q", file)
		require.IsType(t, &Problems{}, err)
	}
}

func TestEachBadCellIsNamed(t *testing.T) {
	_, err := layoutOf[item](t).Read([]byte("Shop\n\nID,Name,Price\n" + strings.Repeat(",,x\n", 400)))

	var problems *Problems
	require.ErrorAs(t, err, &problems)
	require.Equal(t, 1200, problems.Count)
	require.Len(t, problems.List, maxListed)
	want := api.TableProblem{Row: 4, Letter: "C", Column: "Price", Text: `"x" is not a number`}
	require.Equal(t, want, problems.List[2])
	require.Equal(t, "AB", letter(27))
}

func TestThreeDigitsAfterAMarkNeedEvidence(t *testing.T) {
	type row struct {
		ID string
		X  float64
	}

	for _, c := range []struct{ separator, cell, other, want string }{
		{",", "1.125", "2", "1.125"},
		{",", "1.500", "2", ""},
		{",", "1.500", "0.250", "1.5"},
		{",", "1.125", "0,5", ""},
		{",", "1,125", "2", ""},
		{",", "1,500", "0.5", ""},
		{";", "1.125", "2", ""},
		{";", "1.125", "0.5", "1.125"},
		{";", "1.125", "1.000.000", ""},
		{";", "1,125", "0,5", "1.125"},
		{";", "1,500", "0,5", ""},
		{";", "1,5000", "2", "1.5"},
		{";", "0,125", "2", "0.125"},
		{";", "−1'500", "2", "-1500"},
	} {
		file := strings.ReplaceAll(fmt.Sprintf("ID|X\na|%q\nb|%q\n", c.cell, c.other), "|", c.separator)
		s, err := layoutOf[row](t).Read([]byte(file))
		if c.want == "" {
			require.ErrorContains(t, err, "is ambiguous", file)
			continue
		}
		require.NoError(t, err, file)
		require.Equal(t, c.want, s.cells(nil, s.Rows[0])[1], file)
	}
}

const allKinds = `ID,Text,Big,Ratio,Angle,Flag,Wait,Until,Tags,Steps,Drops,Stats
7,"two
lines",9007199254740993,-1.125,12.5,true,1d12h,2027-01-15T17:00:00Z,red hat|blue,1|2,` +
	`"[{""Item"":""a"",""Chance"":0.1}]","{""hp"":3}"
8,,0,1e+21,0,false,0s,,[],,[],{}
`

func TestCellsOfEachKind(t *testing.T) {
	typed := strings.NewReplacer("1d12h", "36h", "2027-01-15T17:00:00Z", "2027-01-15 18:00:00+01:00", "1|2", `"[1, 2]"`)
	require.Equal(t, allKinds, plainCSV(read[everything](t, typed.Replace(allKinds))))

	for from, to := range map[string]string{"17:00:00Z": "17:00", "1d12h": "36", "1|2": `"1,2"`, "Chance": "Luck"} {
		_, err := layoutOf[everything](t).Read([]byte(strings.Replace(allKinds, from, to, 1)))
		require.ErrorContains(t, err, "row 2, column", to)
	}
}

// What operators have pushed has to open in every later release.
func TestStoredFormStaysReadable(t *testing.T) {
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestSpeed)
	require.NoError(t, err)
	_, err = w.Write([]byte(allKinds))
	require.NoError(t, err)
	require.NoError(t, w.Close())

	s, err := layoutOf[everything](t).Unpack(packed.Bytes())
	require.NoError(t, err)
	require.Equal(t, read[everything](t, allKinds).Sum(), s.Sum())
}

func TestStoredFormFitsOtherStructsByItsNames(t *testing.T) {
	type later struct {
		ID    string
		Level uint8 `do:"default=3"`
		Cost  int64 `do:"was=Price"`
	}
	type tighter struct {
		ID    string
		Price int32 `do:"max=100"`
	}
	type longer struct{ ID, Icon string }

	packed := read[item](t, clean).Pack()
	s, err := layoutOf[later](t).Unpack(packed)
	require.NoError(t, err)
	require.Equal(t, "ID,Level,Cost\ncap,3,5\nshawl,3,1500\n", plainCSV(s))
	require.Equal(t, "all rows get the default of Level, and the stored Name, Weight, Kind, OnSale is not used: "+
		"if a column was renamed, give it was=", s.Deviation())

	_, err = layoutOf[tighter](t).Unpack(packed)
	require.ErrorContains(t, err, `row 3, column Price: "1500" is more than 100`)
	_, err = layoutOf[longer](t).Unpack(packed)
	require.ErrorContains(t, err, "the column Icon is missing")
}

// requireSameAfterExport pushes back both exports and the stored form.
func requireSameAfterExport(t require.TestingT, s *Sheet) {
	for _, file := range [][]byte{s.CSV(), s.JSON()} {
		again, err := s.Read(file)
		require.NoError(t, err, "%s", file)
		require.Equal(t, s.Sum(), again.Sum(), "%q", file)
	}

	again, err := s.Unpack(s.Pack())
	require.NoError(t, err)
	require.Equal(t, s.Sum(), again.Sum())
}

func TestExportHasNoFormulaAndChangesNothing(t *testing.T) {
	type row struct {
		ID   string
		Text string
		Tags []string
		X    float64
		Wait time.Duration
	}
	text := rapid.StringOf(rapid.SampledFrom([]rune("=+-@'\"; ,|[#\t\n\ra1.＝")))

	rapid.Check(t, func(t *rapid.T) {
		quoted := func(label string) []byte { return appendQuoted(nil, text.Draw(t, label)) }
		file := fmt.Sprintf(`[{"ID":%s,"Text":%s,"Tags":[%s,%s],"X":%v,"Wait":"%v"}]`,
			appendQuoted(nil, text.Draw(t, "key")+"k"), quoted("text"), quoted("tag"), quoted("tag"),
			float64(rapid.IntRange(-9999, 9999).Draw(t, "x"))/1000, time.Duration(rapid.Int64().Draw(t, "wait")/2))
		s := read[row](t, file)
		requireSameAfterExport(t, s)

		for _, separator := range ",;\t" {
			reader := csv.NewReader(strings.NewReader(plainCSV(s)))
			reader.Comma, reader.LazyQuotes, reader.FieldsPerRecord = separator, true, -1
			rows, err := reader.ReadAll()
			require.NoError(t, err)

			for _, cells := range rows {
				for _, cell := range cells {
					if _, err := splitNumber(cell); err != nil {
						require.NotRegexp(t, `^\s*[-=+@＝]`, cell, "separator %q", separator)
					}
				}
			}
		}
	})
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(allKinds))
	f.Add(read[everything](f, allKinds).JSON())
	l := layoutOf[everything](f)

	f.Fuzz(func(t *testing.T, file []byte) {
		if s, err := l.Read(file); err == nil {
			requireSameAfterExport(t, s)
		}
	})
}

func TestCompare(t *testing.T) {
	const head = "ID,Name,Price\n"
	before := read[item](t, head+"a,A,1\nb,B,2\nc,C,3\n")

	diff := read[item](t, head+"new,N,9\nb,B,7\nc,C,3\n").Compare(before)
	require.Equal(t, [3]int{1, 1, 1}, [3]int{diff.Added, diff.Removed, diff.Changed})
	require.False(t, diff.Reordered)
	require.Equal(t, `[removed "a" added "new": Name "N", Price "9", Weight "1", Kind "hat", OnSale "false" `+
		`changed "b": Price "2" to "7"]`, fmt.Sprint(diff.Rows))

	require.Equal(t, api.TableDiff{Reordered: true}, read[item](t, head+"b,B,2\na,A,1\nc,C,3\n").Compare(before))
	require.True(t, new(before.Compare(before)).IsEmpty())
}

func TestKeysThatASpreadsheetHasRewrittenAreRefused(t *testing.T) {
	const head = "ID,Name,Price\n"
	before := read[item](t, head+"cap,A,1\n007,B,2\nch\u00e2le,C,3\n")

	err := read[item](t, head+"Cap,A,1\n7,B,2\ncha\u0302le,C,3\n").CheckKeys(before)
	require.ErrorContains(t, err, `row 2, column ID: "Cap" was "cap" so far`)
	require.ErrorContains(t, err, `row 3, column ID: "7" was "007" so far`)
	require.ErrorContains(t, err, "row 4, column ID")
	require.NoError(t, read[item](t, head+"cap,A,1\nCap,B,2\n").CheckKeys(before))
}

func TestLimits(t *testing.T) {
	type row struct{ ID, Text string }
	l := layoutOf[row](t)

	_, err := l.Read([]byte("ID,Text\na," + strings.Repeat("x", MaxRowBytes)))
	require.ErrorContains(t, err, "row 2: the row has 65544 bytes, and may have 65536")

	file := []byte("ID,Text\n")
	for i := range MaxRows + 1 {
		file = fmt.Appendln(file, i)
	}
	_, err = l.Read(file)
	require.ErrorContains(t, err, "more than 200000 rows")
}

func TestWrongDeclarations(t *testing.T) {
	for want, row := range map[string]any{
		"is no struct":                  "",
		"it has 0 columns":              struct{}{},
		"has to be a string or an int":  struct{ ID float32 }{},
		"column N: fields: type of int": struct{ N int }{},
		"column drop: it is embedded":   struct{ drop }{},
		"could not tell Id from ID":     struct{ ID, Id string }{}, //nolint:revive // the names are the mistake
		"required db: a column takes clrecv": struct {
			ID string `do:"required,db"`
		}{},
		"the key ID needs clrecv, too": struct {
			ID   string
			Name string `do:"clrecv"`
		}{},
		"member Name": struct {
			ID   string
			Name string `do:"secret"`
		}{},
	} {
		_, err := LayoutOf(reflect.TypeOf(row))
		require.ErrorContains(t, err, want)
	}
}

func BenchmarkRead(b *testing.B) {
	for _, rows := range []int{5000, 50_000} {
		file := []byte("ID,Name,Price,Weight,Kind,OnSale\n")
		for i := range rows {
			file = fmt.Appendf(file, "item-%d,The item number %[1]d,%d,%d.25,scarf,true\n", i, 1+i%997, i%31)
		}
		s := read[item](b, string(file))

		for form, file := range map[string][]byte{"csv": file, "json": s.JSON()} {
			b.Run(fmt.Sprint(form, "/", rows), func(b *testing.B) {
				for b.Loop() {
					_, err := s.Read(file)
					require.NoError(b, err)
				}
			})
		}
	}
}
